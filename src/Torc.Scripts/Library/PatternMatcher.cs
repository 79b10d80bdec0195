using System.Runtime.CompilerServices;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Matches a Lua pattern against a string. It backtracks, so some patterns would take exponential time. A limit on the
/// number of steps aborts those with an error.
/// </summary>
internal ref struct PatternMatcher(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
{
    public const int CapturesMax = 32;

    /// <summary>The number of bytes that one step compares in bulk.</summary>
    private const int ComparedBytesPerStep = 256;

    /// <summary>The number of bytes of a set, such as <c>[a-z]</c>, that one step scans.</summary>
    private const int SetBytesPerStep = 64;

    /// <summary>A set of this length can list every byte with an escape, and costs no extra steps.</summary>
    private const int OrdinarySetBytesMax = 512;

    private const int PositionCapture = -2;
    private const int Unfinished = -1;
    private const long StepsMin = 1_000_000;
    private const int StepsPerByte = 32;

    private readonly ReadOnlySpan<byte> _text = text;
    private readonly ReadOnlySpan<byte> _pattern = pattern;
    private readonly long _stepsMax = StepsMin + text.Length * (long)StepsPerByte;
    private CaptureArray _starts;
    private CaptureArray _lengths;

    /// <summary>Work done so far, over all matches.</summary>
    public long Steps { get; private set; }

    public int CaptureCount { get; private set; }

    /// <summary>Matches at <paramref name="start"/>. Returns the end of the match, or -1 if there is none.</summary>
    public int Match(int start, int patternStart)
    {
        CaptureCount = 0;
        return MatchFrom(start, patternStart);
    }

    /// <summary>Returns a capture, or the entire match if the pattern has no captures.</summary>
    public LuaValue Capture(int index, int start, int end, Heap heap)
    {
        if (index >= CaptureCount)
            return index == 0 ? heap.NewString(_text[start..end]) : throw new LuaError("invalid capture index");
        if (_lengths[index] == PositionCapture)
            return _starts[index] + 1;
        return _lengths[index] >= 0 ? heap.NewString(_text.Slice(_starts[index], _lengths[index])) : throw new LuaError("unfinished capture");
    }

    public readonly ReadOnlySpan<byte> TextOf(int start, int end) => _text[start..end];

    private int MatchFrom(int at, int patternAt)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw TooComplex();
        while (patternAt < _pattern.Length)
        {
            CountStep();
            switch (_pattern[patternAt])
            {
                case (byte)'(':
                    return Next(patternAt) == ')' ? Open(at, patternAt + 2, PositionCapture) : Open(at, patternAt + 1, Unfinished);
                case (byte)')':
                    return Close(at, patternAt + 1);
                case (byte)'$' when patternAt + 1 == _pattern.Length:
                    return at == _text.Length ? at : -1;
                case (byte)'%' when Next(patternAt) == 'b':
                    at = MatchBalance(at, patternAt + 2);
                    patternAt += 4;
                    break;
                case (byte)'%' when Next(patternAt) == 'f':
                    patternAt += 2;
                    if (patternAt >= _pattern.Length || _pattern[patternAt] != '[')
                        throw new LuaError("missing '[' after '%f' in pattern");
                    int end = ClassEnd(patternAt);
                    byte before = at == 0 ? (byte)0 : _text[at - 1], here = at < _text.Length ? _text[at] : (byte)0;
                    if (MatchesSet(before, patternAt, end - 1) || !MatchesSet(here, patternAt, end - 1))
                        return -1;
                    patternAt = end;
                    break;
                case (byte)'%' when char.IsAsciiDigit((char)Next(patternAt)):
                    at = MatchBackReference(at, Next(patternAt));
                    patternAt += 2;
                    break;
                default:
                    int next = ClassEnd(patternAt);
                    int suffix = next < _pattern.Length ? _pattern[next] : 0;
                    if (suffix is '*' or '+' or '-' or '?')
                        return Repeat(at, patternAt, next, suffix);
                    if (!MatchesOne(at, patternAt, next))
                        return -1;
                    at++;
                    patternAt = next;
                    break;
            }
            if (at < 0)
                return -1;
        }
        return at;
    }

    private int Repeat(int at, int patternAt, int next, int suffix)
    {
        switch (suffix)
        {
            case '?':
                if (MatchesOne(at, patternAt, next) && MatchFrom(at + 1, next + 1) is >= 0 and int end)
                    return end;
                return MatchFrom(at, next + 1);
            case '-':
                for (; ; at++)
                {
                    CountStep();
                    if (MatchFrom(at, next + 1) is >= 0 and int shortest)
                        return shortest;
                    if (!MatchesOne(at, patternAt, next))
                        return -1;
                }
            default:
                int least = suffix == '+' ? 1 : 0, count = 0;
                while (MatchesOne(at + count, patternAt, next))
                {
                    CountStep();
                    count++;
                }
                for (; count >= least; count--)
                {
                    CountStep();
                    if (MatchFrom(at + count, next + 1) is >= 0 and int longest)
                        return longest;
                }
                return -1;
        }
    }

    private int Open(int at, int patternAt, int kind)
    {
        if (CaptureCount >= CapturesMax)
            throw new LuaError("too many captures");
        _starts[CaptureCount] = at;
        _lengths[CaptureCount++] = kind;
        int end = MatchFrom(at, patternAt);
        if (end < 0)
            CaptureCount--;
        return end;
    }

    private int Close(int at, int patternAt)
    {
        int open = CaptureCount - 1;
        while (open >= 0 && _lengths[open] != Unfinished)
            open--;
        if (open < 0)
            throw new LuaError("invalid pattern capture");
        _lengths[open] = at - _starts[open];
        int end = MatchFrom(at, patternAt);
        if (end < 0)
            _lengths[open] = Unfinished;
        return end;
    }

    private int MatchBalance(int at, int patternAt)
    {
        if (patternAt + 1 >= _pattern.Length)
            throw new LuaError("unbalanced pattern");
        if (at >= _text.Length || _text[at] != _pattern[patternAt])
            return -1;
        int depth = 1;
        for (int end = at + 1; end < _text.Length; end++)
        {
            CountStep();
            if (_text[end] == _pattern[patternAt + 1])
            {
                if (--depth == 0)
                    return end + 1;
            }
            else if (_text[end] == _pattern[patternAt])
            {
                depth++;
            }
        }
        return -1;
    }

    private int MatchBackReference(int at, int digit)
    {
        int index = digit - '1';
        if (index < 0 || index >= CaptureCount || _lengths[index] == Unfinished)
            throw new LuaError("invalid capture index");
        int length = Math.Max(_lengths[index], 0);
        if (_text.Length - at < length)
            return -1;
        int equal = _text.Slice(_starts[index], length).CommonPrefixLength(_text[at..]);
        Steps += equal / ComparedBytesPerStep;
        return equal == length ? at + length : -1;
    }

    private readonly int Next(int patternAt) => patternAt + 1 < _pattern.Length ? _pattern[patternAt + 1] : 0;

    private static int ExtraStepsForSet(int bytes) => Math.Max(bytes - OrdinarySetBytesMax, 0) / SetBytesPerStep;

    private int ClassEnd(int patternAt)
    {
        byte first = _pattern[patternAt++];
        if (first == '%')
            return patternAt < _pattern.Length ? patternAt + 1 : throw new LuaError("malformed pattern (ends with '%')");
        if (first != '[')
            return patternAt;
        int start = patternAt;
        if (patternAt < _pattern.Length && _pattern[patternAt] == '^')
            patternAt++;
        do // a leading ] is a literal member of the set
        {
            if (patternAt >= _pattern.Length)
                throw new LuaError("malformed pattern (missing ']')");
            if (_pattern[patternAt++] == '%' && patternAt < _pattern.Length)
                patternAt++;
        } while (patternAt >= _pattern.Length || _pattern[patternAt] != ']');
        Steps += ExtraStepsForSet(patternAt - start);
        return patternAt + 1;
    }

    private bool MatchesOne(int at, int patternAt, int next)
    {
        if (at >= _text.Length)
            return false;
        return _pattern[patternAt] switch
        {
            (byte)'.' => true,
            (byte)'%' => MatchesClass(_text[at], _pattern[patternAt + 1]),
            (byte)'[' => MatchesSet(_text[at], patternAt, next - 1),
            byte literal => literal == _text[at],
        };
    }

    private bool MatchesSet(byte letter, int patternAt, int end)
    {
        Steps += ExtraStepsForSet(end - patternAt);
        bool isMember = true;
        if (_pattern[patternAt + 1] == '^')
        {
            isMember = false;
            patternAt++;
        }
        while (++patternAt < end)
        {
            if (_pattern[patternAt] == '%')
            {
                if (MatchesClass(letter, _pattern[++patternAt]))
                    return isMember;
            }
            else if (patternAt + 2 < end && _pattern[patternAt + 1] == '-')
            {
                patternAt += 2;
                if (_pattern[patternAt - 2] <= letter && letter <= _pattern[patternAt])
                    return isMember;
            }
            else if (_pattern[patternAt] == letter)
            {
                return isMember;
            }
        }
        return !isMember;
    }

    private static bool MatchesClass(byte letter, byte kind)
    {
        char character = (char)letter;
        bool? isMember = (kind | 0x20) switch
        {
            'a' => char.IsAsciiLetter(character),
            'c' => letter < 32 || letter == 127,
            'd' => char.IsAsciiDigit(character),
            'l' => char.IsAsciiLetterLower(character),
            'p' => character is > ' ' and < (char)127 && !char.IsAsciiLetterOrDigit(character),
            's' => character is ' ' or (>= '\t' and <= '\r'),
            'u' => char.IsAsciiLetterUpper(character),
            'w' => char.IsAsciiLetterOrDigit(character),
            'x' => char.IsAsciiHexDigit(character),
            'z' => letter == 0,
            _ => null,
        };
        return isMember is { } known ? known != char.IsAsciiLetterUpper((char)kind) : kind == letter;
    }

    private void CountStep()
    {
        if (++Steps > _stepsMax)
            throw TooComplex();
    }

    private static LuaError TooComplex() => new("pattern too complex") { IsLimit = true };

    [InlineArray(CapturesMax)]
    private struct CaptureArray
    {
        private int _first;
    }
}
