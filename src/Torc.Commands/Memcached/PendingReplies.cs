using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>The format in which a command's reply is sent to a memcached client.</summary>
internal enum ReplyForm : byte
{
    /// <summary>No command was run: the note is the reply.</summary>
    Note,

    /// <summary>The same at the end of a list of keys, unless an error has ended that.</summary>
    EndOfKeys,

    /// <summary>The note, or the command's error.</summary>
    NoteUnlessError,

    /// <summary>The note, whatever the command says.</summary>
    NoteAnyway,

    /// <summary>Nothing is sent. The next reply tells whether and when the item was used.</summary>
    Use,

    Login,
    Stats,
    Value,
    ValueWithCas,
    Stored,
    Deleted,
    Touched,
    Number,
    Description,
    MetaGet,
    MetaStore,
    MetaDelete,
    MetaCount,
}

/// <summary>A request whose reply has not been written.</summary>
/// <param name="Form">Of the reply.</param>
/// <param name="IsQuiet"><c>noreply</c>, or the flag q.</param>
/// <param name="WantsValue">The flag v.</param>
/// <param name="NoteBytes">Of what the reply repeats of the request, or of all of it.</param>
/// <param name="KeyBytes">Of the key, if the reply needs it or may lead to another command.</param>
/// <param name="Binary">Null in the text and meta protocols.</param>
internal readonly record struct PendingReply(
    ReplyForm Form, bool IsQuiet, bool WantsValue, int NoteBytes, int KeyBytes, BinaryCall? Binary)
{
    /// <summary>It waits for the reply of a command.</summary>
    public bool HasCommand => Form > ReplyForm.EndOfKeys;
}

/// <summary>The requests of a connection whose replies have not been written, in order. Their bytes lie in one buffer, so that none takes an allocation.</summary>
internal sealed class PendingReplies : IDisposable
{
    private const int KeptBytesMax = 4096;

    private readonly Queue<PendingReply> _queue = new();
    private readonly ByteWriter _bytes = new();
    private int _start;

    public int Count => _queue.Count;

    public void Add(
        ReplyForm form, bool isQuiet, ReadOnlySpan<byte> note, bool wantsValue = false,
        ReadOnlySpan<byte> key = default, BinaryCall? binary = null)
    {
        _queue.Enqueue(new PendingReply(form, isQuiet, wantsValue, note.Length, key.Length, binary));
        _bytes.Write(note);
        _bytes.Write(key);
    }

    /// <summary>The spans end with the next change.</summary>
    public bool TryPeek(out PendingReply first, out ReadOnlySpan<byte> note, out ReadOnlySpan<byte> key)
    {
        bool isThere = _queue.TryPeek(out first);
        note = _bytes.Written.Slice(_start, first.NoteBytes);
        key = _bytes.Written.Slice(_start + first.NoteBytes, first.KeyBytes);
        return isThere;
    }

    public void RemoveFirst()
    {
        PendingReply first = _queue.Dequeue();
        _start += first.NoteBytes + first.KeyBytes;
        int left = _bytes.Length - _start;
        if (left > 0 && _start < Math.Max(left, KeptBytesMax))
            return;
        _bytes.Written[_start..].CopyTo(_bytes.Patch(0, left));
        _bytes.Truncate(left);
        _start = 0;
        if (left == 0)
            _bytes.ClearAndKeep(KeptBytesMax);
    }

    public void Dispose() => _bytes.Dispose();
}
