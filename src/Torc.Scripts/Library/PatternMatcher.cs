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

    private const int Position = -2;
    private const int Unfinished = -1;
    private const long StepsMin = 1_000_000;
    private const int StepsPerByte = 32;

    private readonly ReadOnlySpan<byte> _text = text;
    private readonly ReadOnlySpan<byte> _pattern = pattern;
    private readonly long _stepsMax = StepsMin + text.Length * (long)StepsPerByte;
    private Places _starts;
    private Places _lengths;

    /// <summary>Work done so far, over all matches.</summary>
    public long Steps { get; private set; }

    public int CaptureCount { get; private set; }

    /// <summary>Matches at <paramref name="start"/>. Returns the end of the match, or -1 if there is none.</summary>
    public int Match(int start, int patternStart)
    {
        CaptureCount = 0;
        return Do(start, patternStart);
    }

    /// <summary>Returns a capture, or the entire match if the pattern has no captures.</summary>
    public LuaValue Capture(int index, int start, int end, Heap heap)
    {
        if (index >= CaptureCount)
            return index == 0 ? heap.NewString(_text[start..end]) : throw new LuaError("invalid capture index");
        if (_lengths[index] == Position)
            return _starts[index] + 1;
        return _lengths[index] >= 0 ? heap.NewString(_text.Slice(_starts[index], _lengths[index])) : throw new LuaError("unfinished capture");
    }

    public readonly ReadOnlySpan<byte> TextOf(int start, int end) => _text[start..end];

    private int Do(int at, int rule)
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw new LuaError("pattern too complex");
        while (rule < _pattern.Length)
        {
            CountStep();
            switch (_pattern[rule])
            {
                case (byte)'(':
                    return Next(rule) == ')' ? Open(at, rule + 2, Position) : Open(at, rule + 1, Unfinished);
                case (byte)')':
                    return Close(at, rule + 1);
                case (byte)'$' when rule + 1 == _pattern.Length:
                    return at == _text.Length ? at : -1;
                case (byte)'%' when Next(rule) == 'b':
                    at = MatchBalance(at, rule + 2);
                    rule += 4;
                    break;
                case (byte)'%' when Next(rule) == 'f':
                    rule += 2;
                    if (rule >= _pattern.Length || _pattern[rule] != '[')
                        throw new LuaError("missing '[' after '%f' in pattern");
                    int end = ClassEnd(rule);
                    byte before = at == 0 ? (byte)0 : _text[at - 1], here = at < _text.Length ? _text[at] : (byte)0;
                    if (MatchesSet(before, rule, end - 1) || !MatchesSet(here, rule, end - 1))
                        return -1;
                    rule = end;
                    break;
                case (byte)'%' when char.IsAsciiDigit((char)Next(rule)):
                    at = MatchBack(at, Next(rule));
                    rule += 2;
                    break;
                default:
                    int next = ClassEnd(rule);
                    int suffix = next < _pattern.Length ? _pattern[next] : 0;
                    if (suffix is '*' or '+' or '-' or '?')
                        return Repeat(at, rule, next, suffix);
                    if (!MatchesOne(at, rule, next))
                        return -1;
                    at++;
                    rule = next;
                    break;
            }
            if (at < 0)
                return -1;
        }
        return at;
    }

    private int Repeat(int at, int rule, int next, int suffix)
    {
        switch (suffix)
        {
            case '?':
                if (MatchesOne(at, rule, next) && Do(at + 1, next + 1) is >= 0 and int end)
                    return end;
                return Do(at, next + 1);
            case '-':
                for (; ; at++)
                {
                    CountStep();
                    if (Do(at, next + 1) is >= 0 and int shortest)
                        return shortest;
                    if (!MatchesOne(at, rule, next))
                        return -1;
                }
            default:
                int least = suffix == '+' ? 1 : 0, count = 0;
                while (MatchesOne(at + count, rule, next))
                {
                    CountStep();
                    count++;
                }
                for (; count >= least; count--)
                {
                    CountStep();
                    if (Do(at + count, next + 1) is >= 0 and int longest)
                        return longest;
                }
                return -1;
        }
    }

    private int Open(int at, int rule, int kind)
    {
        if (CaptureCount >= CapturesMax)
            throw new LuaError("too many captures");
        _starts[CaptureCount] = at;
        _lengths[CaptureCount++] = kind;
        int end = Do(at, rule);
        if (end < 0)
            CaptureCount--;
        return end;
    }

    private int Close(int at, int rule)
    {
        int open = CaptureCount - 1;
        while (open >= 0 && _lengths[open] != Unfinished)
            open--;
        if (open < 0)
            throw new LuaError("invalid pattern capture");
        _lengths[open] = at - _starts[open];
        int end = Do(at, rule);
        if (end < 0)
            _lengths[open] = Unfinished;
        return end;
    }

    private int MatchBalance(int at, int rule)
    {
        if (rule + 1 >= _pattern.Length)
            throw new LuaError("unbalanced pattern");
        if (at >= _text.Length || _text[at] != _pattern[rule])
            return -1;
        int depth = 1;
        for (int end = at + 1; end < _text.Length; end++)
        {
            CountStep();
            if (_text[end] == _pattern[rule + 1])
            {
                if (--depth == 0)
                    return end + 1;
            }
            else if (_text[end] == _pattern[rule])
            {
                depth++;
            }
        }
        return -1;
    }

    private readonly int MatchBack(int at, int digit)
    {
        int index = digit - '1';
        if (index < 0 || index >= CaptureCount || _lengths[index] == Unfinished)
            throw new LuaError("invalid capture index");
        int length = Math.Max(_lengths[index], 0);
        bool isSame = _text.Length - at >= length && _text.Slice(_starts[index], length).SequenceEqual(_text.Slice(at, length));
        return isSame ? at + length : -1;
    }

    private readonly int Next(int rule) => rule + 1 < _pattern.Length ? _pattern[rule + 1] : 0;

    private readonly int ClassEnd(int rule)
    {
        byte first = _pattern[rule++];
        if (first == '%')
            return rule < _pattern.Length ? rule + 1 : throw new LuaError("malformed pattern (ends with '%')");
        if (first != '[')
            return rule;
        if (rule < _pattern.Length && _pattern[rule] == '^')
            rule++;
        do // a leading ] is a literal member of the set
        {
            if (rule >= _pattern.Length)
                throw new LuaError("malformed pattern (missing ']')");
            if (_pattern[rule++] == '%' && rule < _pattern.Length)
                rule++;
        } while (rule >= _pattern.Length || _pattern[rule] != ']');
        return rule + 1;
    }

    private readonly bool MatchesOne(int at, int rule, int next)
    {
        if (at >= _text.Length)
            return false;
        return _pattern[rule] switch
        {
            (byte)'.' => true,
            (byte)'%' => MatchesClass(_text[at], _pattern[rule + 1]),
            (byte)'[' => MatchesSet(_text[at], rule, next - 1),
            byte same => same == _text[at],
        };
    }

    private readonly bool MatchesSet(byte letter, int rule, int end)
    {
        bool isMember = true;
        if (_pattern[rule + 1] == '^')
        {
            isMember = false;
            rule++;
        }
        while (++rule < end)
        {
            if (_pattern[rule] == '%')
            {
                if (MatchesClass(letter, _pattern[++rule]))
                    return isMember;
            }
            else if (rule + 2 < end && _pattern[rule + 1] == '-')
            {
                rule += 2;
                if (_pattern[rule - 2] <= letter && letter <= _pattern[rule])
                    return isMember;
            }
            else if (_pattern[rule] == letter)
            {
                return isMember;
            }
        }
        return !isMember;
    }

    private static bool MatchesClass(byte letter, byte kind)
    {
        char one = (char)letter;
        bool? isMember = (kind | 0x20) switch
        {
            'a' => char.IsAsciiLetter(one),
            'c' => letter < 32 || letter == 127,
            'd' => char.IsAsciiDigit(one),
            'l' => char.IsAsciiLetterLower(one),
            'p' => one is > ' ' and < (char)127 && !char.IsAsciiLetterOrDigit(one),
            's' => one is ' ' or (>= '\t' and <= '\r'),
            'u' => char.IsAsciiLetterUpper(one),
            'w' => char.IsAsciiLetterOrDigit(one),
            'x' => char.IsAsciiHexDigit(one),
            'z' => letter == 0,
            _ => null,
        };
        return isMember is { } known ? known != char.IsAsciiLetterUpper((char)kind) : kind == letter;
    }

    private void CountStep()
    {
        if (++Steps > _stepsMax)
            throw new LuaError("pattern too complex");
    }

    [InlineArray(CapturesMax)]
    private struct Places
    {
        private int _first;
    }
}
