using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>The format in which a command's reply is sent to a memcached client.</summary>
internal enum ReplyForm : byte
{
    /// <summary>No command was run. The reply is the literal text that was queued with the request.</summary>
    Literal,

    /// <summary>
    /// The literal that ends the reply to a multi-key get. It is omitted if an error has already ended that reply.
    /// </summary>
    EndOfKeys,

    /// <summary>The queued literal if the command succeeds, and otherwise its error.</summary>
    LiteralUnlessError,

    /// <summary>The queued literal, regardless of the command's result.</summary>
    LiteralAlways,

    /// <summary>
    /// Nothing is sent. The result says whether and when the item was accessed, which the next reply includes.
    /// </summary>
    AccessInfo,

    Login,
    Stats,
    Value,
    ValueWithCas,
    Stored,
    Deleted,
    Touched,
    Number,
    MetaDebug,
    MetaGet,
    MetaStore,
    MetaDelete,
    MetaArithmetic,
}

/// <summary>A request whose reply has not been written.</summary>
/// <param name="Form">The format of the reply.</param>
/// <param name="IsQuiet">Whether the request has <c>noreply</c> or the meta flag q.</param>
/// <param name="WantsValue">Whether the request has the meta flag v.</param>
/// <param name="LiteralBytes">
/// The length of the queued literal, which is either the entire reply or the text that it echoes from the request.
/// </param>
/// <param name="KeyBytes">
/// The length of the key, which is queued only if the reply or a follow-up command needs it.
/// </param>
/// <param name="Binary">The binary protocol request, or null in the text and meta protocols.</param>
internal readonly record struct PendingReply(
    ReplyForm Form, bool IsQuiet, bool WantsValue, int LiteralBytes, int KeyBytes, BinaryCall? Binary)
{
    /// <summary>Whether the request waits for the reply to a command.</summary>
    public bool HasCommand => Form > ReplyForm.EndOfKeys;
}

/// <summary>
/// The queue of a connection's unanswered requests. Their literals and keys share one buffer, to avoid an allocation
/// per request.
/// </summary>
internal sealed class PendingReplies : IDisposable
{
    private const int RetainedBufferBytesMax = 4096;

    private readonly Queue<PendingReply> _queue = new();
    private readonly ByteWriter _bytes = new();
    private int _start;

    public int Count => _queue.Count;

    public void Add(
        ReplyForm form, bool isQuiet, ReadOnlySpan<byte> literal, bool wantsValue = false,
        ReadOnlySpan<byte> key = default, BinaryCall? binary = null)
    {
        _queue.Enqueue(new PendingReply(form, isQuiet, wantsValue, literal.Length, key.Length, binary));
        _bytes.Write(literal);
        _bytes.Write(key);
    }

    /// <summary>Gets the oldest request. The spans are valid until the queue is modified.</summary>
    public bool TryPeek(out PendingReply first, out ReadOnlySpan<byte> literal, out ReadOnlySpan<byte> key)
    {
        bool found = _queue.TryPeek(out first);
        literal = _bytes.Written.Slice(_start, first.LiteralBytes);
        key = _bytes.Written.Slice(_start + first.LiteralBytes, first.KeyBytes);
        return found;
    }

    public void RemoveFirst()
    {
        PendingReply first = _queue.Dequeue();
        _start += first.LiteralBytes + first.KeyBytes;
        int left = _bytes.Length - _start;
        if (left > 0 && _start < Math.Max(left, RetainedBufferBytesMax))
            return;
        _bytes.Written[_start..].CopyTo(_bytes.Patch(0, left));
        _bytes.Truncate(left);
        _start = 0;
        if (left == 0)
            _bytes.ClearAndTrim(RetainedBufferBytesMax);
    }

    public void Dispose() => _bytes.Dispose();
}
