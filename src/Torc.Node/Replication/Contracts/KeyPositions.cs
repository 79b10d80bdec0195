using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// The positions of a command's keys among its arguments, as COMMAND reports them. <c>First</c> is 0 if there is no key
/// at a fixed position, and <c>Last</c> is -1 if the keys continue to the last argument.
/// </summary>
/// <param name="NumKeysAt">The argument that gives the number of keys after it, or 0.</param>
/// <param name="Keyword">
/// A keyword such as STREAMS: the first half of the arguments after it are keys. May be null.
/// </param>
/// <param name="KeywordSearchStart">The earliest position of that keyword, as COMMAND reports it.</param>
/// <param name="FindKeyInOptions">
/// Finds one more key in the options of the command that starts at a given index, or returns 0.
/// </param>
/// <param name="FindRange">Replaces <c>First</c> and <c>Last</c> if options decide where the keys are.</param>
public readonly record struct KeyPositions(
    int First, int Last, int Step, int NumKeysAt = 0, string? Keyword = null, int KeywordSearchStart = 0,
    Func<CommandBuffer, int, int>? FindKeyInOptions = null, Func<CommandBuffer, int, (int, int)>? FindRange = null)
{
    public static readonly KeyPositions None = new(0, 0, 0);
    public static readonly KeyPositions One = new(1, 1, 1);
    public static readonly KeyPositions Two = new(1, 2, 1);
    public static readonly KeyPositions All = new(1, -1, 1);

    public static KeyPositions AfterKeyword(string word, int from) => new(0, 0, 0, Keyword: word, KeywordSearchStart: from);

    public bool IsNone => First == 0 && NumKeysAt == 0 && Keyword is null;

    /// <summary>Returns the index of the first key, or 0 if there is none.</summary>
    public int FirstIn(CommandBuffer arguments) => First > 0 ? First : FindFirst(arguments);

    /// <summary>Enumerates the key indexes of a command that begins at argument <paramref name="from"/>.</summary>
    public KeyIndexEnumerator Of(CommandBuffer arguments, int from = 0) => new(this, arguments, from);

    /// <summary>The number of arguments that are keys.</summary>
    internal int CountIn(CommandBuffer arguments)
    {
        int count = 0;
        for (KeyIndexEnumerator indexes = Of(arguments); indexes.MoveNext();)
            count++;
        return count;
    }

    private int FindFirst(CommandBuffer arguments)
    {
        KeyIndexEnumerator indexes = Of(arguments);
        return indexes.MoveNext() ? indexes.Current : 0;
    }

    public struct KeyIndexEnumerator
    {
        private readonly int _last, _step, _countedLast; // "counted" keys are those that follow a numkeys argument
        private int _next, _nextCounted, _found; // _found is the index of a key that an option names, or 0

        internal KeyIndexEnumerator(in KeyPositions keys, CommandBuffer arguments, int from)
        {
            int count = arguments.Count - from;
            _step = Math.Max(keys.Step, 1);
            _last = keys.First == 0 ? -1 : from + (keys.Last < 0 ? count + keys.Last : keys.Last);
            _next = from + keys.First;
            _countedLast = -1;
            if (keys.Keyword is not null)
                (_next, _last, _step) = FindAfterKeyword(keys, arguments, from);
            if (keys.FindRange is not null)
                (_next, _last) = keys.FindRange(arguments, from);
            _found = keys.FindKeyInOptions?.Invoke(arguments, from) ?? 0;
            if (keys.NumKeysAt == 0 || keys.NumKeysAt >= count
                || !ArgumentText.TryInteger(arguments[from + keys.NumKeysAt], out long counted))
                return;
            _nextCounted = from + keys.NumKeysAt + 1;
            if (counted > 0 && counted <= (count - keys.NumKeysAt - 1) / _step)
                _countedLast = _nextCounted + ((int)counted - 1) * _step;
        }

        public int Current { get; private set; }

        public readonly KeyIndexEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_next <= _last)
            {
                Current = _next;
                _next += _step;
                return true;
            }
            Current = _nextCounted;
            _nextCounted += _step;
            if (Current <= _countedLast)
                return true;
            (Current, _found) = (_found, 0);
            return Current > 0;
        }

        private static (int First, int Last, int Step) FindAfterKeyword(in KeyPositions keys, CommandBuffer arguments, int from)
        {
            int at = from + 1;
            while (at < arguments.Count && !Ascii.EqualsIgnoreCase(arguments[at], keys.Keyword))
                // Skip the group and consumer names of XREADGROUP, which may equal the keyword.
                at += arguments[at].Is("GROUP"u8) ? 3 : 1;
            int first = at + 1;
            return (first, first + ((arguments.Count - first) / 2) - 1, 1);
        }
    }
}
