using System.Collections;
using Torc.Storage;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// A pattern of KEYS, SCAN MATCH, PSUBSCRIBE and ACL rules: <c>*</c> matches any run of bytes, <c>?</c> any byte,
/// <c>[a-z]</c> and <c>[^x]</c> one byte of a class, and <c>\</c> escapes the next byte. An unclosed class ends with
/// the pattern. Instances are immutable, so event loops can share them.
/// </summary>
/// <remarks>
/// Matching runs on an event loop, so its cost must be linear in the length of the text, however long the pattern is.
/// Backtracking would cost pattern length times text length. Stars split a pattern into segments of elements, and
/// each element matches exactly one byte. The first segment must match at the start of the text and the last one at
/// its end. Each segment between them is searched for, and its leftmost occurrence is always the best choice.
/// </remarks>
internal sealed class GlobPattern : IKeyPattern
{
    /// <summary>
    /// The limit on elements between two stars. A search costs one step per text byte for every 64 elements.
    /// </summary>
    public const int SearchElementsMax = 16_384;

    /// <summary>A longer class is turned into a bitmap, so that testing a byte does not read the class again.</summary>
    private const int ShortClassBytesMax = 32;

    /// <summary>A search compares directly until it has spent this many steps per text byte.</summary>
    private const int DirectStepsPerByteMax = 4;

    private const int ByteValues = 256;

    private readonly byte[] _pattern; // runs of stars are collapsed
    private readonly bool _ignoreCase;
    private readonly Dictionary<int, (BitArray Members, int End)>? _longClasses; // by offset in _pattern
    private readonly int _literalBytes; // the length of the prefix in which each byte matches only itself
    private readonly int _elements;
    private readonly int _lastSegmentStart; // 0 when there is no star
    private readonly int _lastSegmentElements;
    private readonly int _longestSearch;

    public GlobPattern(ReadOnlySpan<byte> pattern, bool ignoreCase = false)
    {
        _ignoreCase = ignoreCase;
        byte[] kept = new byte[pattern.Length];
        int length = 0;
        for (int at = 0; at < pattern.Length;)
        {
            if (pattern[at] == '*')
            {
                at++;
                if (length > 0 && length == _lastSegmentStart)
                    continue;
                if (_lastSegmentStart > 0)
                    _longestSearch = Math.Max(_longestSearch, _lastSegmentElements);
                kept[length++] = (byte)'*';
                _lastSegmentStart = length;
                _lastSegmentElements = 0;
                continue;
            }
            int start = at;
            MatchesElement(pattern, ref at, 0);
            ReadOnlySpan<byte> element = pattern[start..at];
            if (element.Length > ShortClassBytesMax)
                (_longClasses ??= [])[length] = (MembersOf(element), length + element.Length);
            element.CopyTo(kept.AsSpan(length));
            length += element.Length;
            _elements++;
            _lastSegmentElements++;
        }
        Array.Resize(ref kept, length);
        _pattern = kept;
        _literalBytes = ignoreCase ? 0 : kept.AsSpan().IndexOfAny(@"*?[\"u8) is >= 0 and int special ? special : length;
    }

    /// <summary>Checks a client's pattern against <see cref="SearchElementsMax"/>, and writes the error.</summary>
    public static bool Check(ReadOnlySpan<byte> pattern, ByteWriter reply)
    {
        int longest = pattern.Length > SearchElementsMax ? new GlobPattern(pattern)._longestSearch : 0;
        if (longest <= SearchElementsMax)
            return true;
        reply.LimitError($"ERR the pattern has {longest} characters between two stars, and the limit is "
            + $"{SearchElementsMax}; use a shorter pattern and filter the results in the client");
        return false;
    }

    public int Length => _pattern.Length;

    public bool IsSameAs(IKeyPattern other) =>
        other is GlobPattern glob && glob._ignoreCase == _ignoreCase && glob._pattern.AsSpan().SequenceEqual(_pattern);

    public bool Matches(ReadOnlySpan<byte> key) => Matches(key, out _);

    /// <summary>Also reports the work that the searches took, in compared elements and shifted words.</summary>
    public bool Matches(ReadOnlySpan<byte> text, out long steps)
    {
        steps = 0;
        if (text.Length < _elements || !text.StartsWith(_pattern.AsSpan(0, _literalBytes)))
            return false;
        int at = _literalBytes;
        if (!StartsWithSegment(ref at, text[_literalBytes..], out int position))
            return false;
        position += _literalBytes;
        if (_lastSegmentStart == 0)
            return position == text.Length;
        int end = text.Length - _lastSegmentElements;
        int last = _lastSegmentStart;
        if (!StartsWithSegment(ref last, text[end..], out _))
            return false;
        while (++at < _lastSegmentStart)
        {
            int matchEnd = Search(ref at, text[position..end], ref steps);
            if (matchEnd < 0)
                return false;
            position += matchEnd;
        }
        return true;
    }

    /// <summary>Compares the segment at <paramref name="at"/> with the start of the text, and steps over it.</summary>
    private bool StartsWithSegment(ref int at, ReadOnlySpan<byte> text, out int matched)
    {
        for (matched = 0; at < _pattern.Length && _pattern[at] != '*'; matched++)
        {
            if (matched == text.Length || !MatchesElement(ref at, text[matched]))
                return false;
        }
        return true;
    }

    /// <summary>Returns where the segment's leftmost occurrence ends, or -1, and steps over the segment.</summary>
    private int Search(ref int at, ReadOnlySpan<byte> text, ref long steps)
    {
        long spent = 0;
        for (int from = 0; from < text.Length; from++)
        {
            int element = at;
            bool isFound = StartsWithSegment(ref element, text[from..], out int matched);
            steps += matched + 1;
            if (isFound)
            {
                at = element;
                return from + matched;
            }
            spent += matched + 1;
            if (spent > DirectStepsPerByteMax * (long)(from + ByteValues))
                return SearchInParallel(ref at, text, ref steps);
        }
        return -1;
    }

    /// <summary>
    /// The Shift-And algorithm: bit i of the state is set while the first i + 1 elements of the segment match the
    /// bytes just read, so one shift advances 64 candidates at once.
    /// </summary>
    private int SearchInParallel(ref int at, ReadOnlySpan<byte> text, ref long steps)
    {
        int start = at;
        int elements = 0;
        for (; _pattern[at] != '*'; elements++)
            MatchesElement(ref at, 0);
        ulong[] state = new ulong[(elements + 63) / 64];
        ulong[]?[] masks = new ulong[ByteValues][];
        for (int position = 0; position < text.Length; position++)
        {
            ulong[] mask = masks[text[position]] ??= MaskOf(text[position], start, elements, ref steps);
            ulong carry = 1;
            for (int word = 0; word < state.Length; word++)
            {
                ulong before = state[word];
                state[word] = ((before << 1) | carry) & mask[word];
                carry = before >> 63;
            }
            steps += state.Length;
            if ((state[^1] >> ((elements - 1) % 64) & 1) != 0)
                return position + 1;
        }
        return -1;
    }

    /// <summary>Has bit i set when element i of the segment matches the byte.</summary>
    private ulong[] MaskOf(byte value, int at, int elements, ref long steps)
    {
        ulong[] mask = new ulong[(elements + 63) / 64];
        for (int element = 0; element < elements; element++)
        {
            if (MatchesElement(ref at, value))
                mask[element / 64] |= 1UL << (element % 64);
        }
        steps += elements;
        return mask;
    }

    private bool MatchesElement(ref int at, byte value)
    {
        if (_longClasses is null || !_longClasses.TryGetValue(at, out (BitArray Members, int End) longClass))
            return MatchesElement(_pattern, ref at, value);
        at = longClass.End;
        return longClass.Members[value];
    }

    /// <summary>Matches one byte with the element at <paramref name="at"/>, and steps over that element.</summary>
    private bool MatchesElement(ReadOnlySpan<byte> pattern, ref int at, byte value)
    {
        switch (pattern[at])
        {
            case (byte)'?':
                at++;
                return true;
            case (byte)'[':
                bool isNegated = OpenClass(pattern, ref at);
                bool isMember = false;
                while (TryReadRange(pattern, ref at, out ByteRange range))
                    isMember |= range.Contains(range.IsEscaped ? value : Fold(value));
                return isMember != isNegated;
            case (byte)'\\' when at + 1 < pattern.Length:
                at++;
                break;
        }
        return Fold(pattern[at++]) == Fold(value);
    }

    private BitArray MembersOf(ReadOnlySpan<byte> element)
    {
        Span<bool> escaped = stackalloc bool[ByteValues];
        Span<bool> folded = stackalloc bool[ByteValues];
        int at = 0;
        bool isNegated = OpenClass(element, ref at);
        while (TryReadRange(element, ref at, out ByteRange range))
            (range.IsEscaped ? escaped : folded)[range.First..(range.Last + 1)].Fill(true);
        var members = new BitArray(ByteValues);
        for (int value = 0; value < ByteValues; value++)
            members[value] = (escaped[value] || folded[Fold((byte)value)]) != isNegated;
        return members;
    }

    /// <summary>Steps over the opening bracket, and returns whether the class is negated.</summary>
    private static bool OpenClass(ReadOnlySpan<byte> pattern, ref int at)
    {
        bool isNegated = pattern[(at + 1)..].StartsWith((byte)'^');
        at += isNegated ? 2 : 1;
        return isNegated;
    }

    /// <summary>Reads the next member of a class. At the end of the class it steps over the closing bracket.</summary>
    private bool TryReadRange(ReadOnlySpan<byte> pattern, ref int at, out ByteRange range)
    {
        switch (pattern[at..])
        {
            case [] or [(byte)']', ..]:
                range = default;
                at = Math.Min(at + 1, pattern.Length);
                return false;
            case [(byte)'\\', byte escaped, ..]:
                range = new ByteRange(escaped, escaped, IsEscaped: true);
                at += 2;
                return true;
            case [byte from, (byte)'-', byte to, ..]:
                range = new ByteRange(Math.Min(Fold(from), Fold(to)), Math.Max(Fold(from), Fold(to)));
                at += 3;
                return true;
            default:
                range = new ByteRange(Fold(pattern[at]), Fold(pattern[at]));
                at++;
                return true;
        }
    }

    private byte Fold(byte value) => _ignoreCase && value is >= (byte)'A' and <= (byte)'Z' ? (byte)(value | 0x20) : value;

    /// <summary>As in Redis, an escaped member of a class is always case-sensitive.</summary>
    private readonly record struct ByteRange(byte First, byte Last, bool IsEscaped = false)
    {
        public bool Contains(byte value) => value >= First && value <= Last;
    }
}
