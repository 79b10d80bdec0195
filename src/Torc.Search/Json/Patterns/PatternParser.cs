using System.Globalization;
using System.Text;
using static Torc.Search.Json.Patterns.TextPattern;

namespace Torc.Search.Json.Patterns;

internal enum RegexMode
{
    /// <summary><c>=~</c> matches anywhere in the string.</summary>
    Operator,

    /// <summary><c>search()</c> does too, but its dot also excludes a carriage return (RFC 9485).</summary>
    Search,

    /// <summary><c>match()</c> is a <c>search()</c> that must match the whole string.</summary>
    Match,
}

/// <summary>
/// Reads a regular expression in the syntax of Rust's regex crate, which RedisJSON uses. Syntax that is not supported
/// must be refused, and never read as literal text, because a filter can choose the values that a command deletes.
/// </summary>
internal sealed class PatternParser
{
    private static readonly PatternNode Start = new PatternNode.Assertion(static (before, _) => before == NoRune);
    private static readonly PatternNode End = new PatternNode.Assertion(static (_, here) => here == NoRune);

    private static readonly (string Token, PatternNode Node)[] Assertions =
    [
        (@"\A", Start),
        (@"\z", End),
        (@"\b", new PatternNode.Assertion(static (before, here) => IsWord(before) != IsWord(here))),
        (@"\B", new PatternNode.Assertion(static (before, here) => IsWord(before) == IsWord(here))),
        (@"\<", new PatternNode.Assertion(static (before, here) => !IsWord(before) && IsWord(here))),
        (@"\>", new PatternNode.Assertion(static (before, here) => IsWord(before) && !IsWord(here))),
    ];

    private readonly PatternScanner _scanner;
    private readonly RegexMode _mode;
    private Options _options;

    private PatternParser(string source, RegexMode mode)
    {
        _scanner = new PatternScanner(source);
        _mode = mode;
    }

    [Flags]
    private enum Options { None = 0, IgnoreCase = 1, DotMatchesAll = 2, Multiline = 4 }

    /// <summary>Takes time and memory in proportion to the length of the source.</summary>
    /// <exception cref="JsonRefusalException">The pattern is invalid, unsupported or too large.</exception>
    public static PatternNode Parse(string source, RegexMode mode)
    {
        if (source.Length > StatesMax)
            throw PatternScanner.TooLarge();
        var parser = new PatternParser(source, mode);
        PatternNode pattern = parser.ReadChoice();
        if (!parser._scanner.Rest.IsEmpty)
            throw parser._scanner.Invalid("')' closes no group");
        return mode == RegexMode.Match ? new PatternNode.Sequence([Start, pattern, End]) : pattern;
    }

    private static bool IsWord(int rune) => rune != NoRune && NamedClasses.IsWord(new Rune(rune));

    private PatternNode.Choice ReadChoice()
    {
        List<PatternNode.Sequence> branches = [new([])];
        while (_scanner.Rest is not ([] or [')', ..]))
        {
            if (_scanner.Take("|"))
                branches.Add(new PatternNode.Sequence([]));
            else if (ReadAtom() is { } atom)
                branches[^1].Parts.Add(ReadRepeat(atom));
        }
        return new PatternNode.Choice(branches);
    }

    private PatternNode ReadRepeat(PatternNode part)
    {
        PatternNode.Repeat? repeat =
            _scanner.Take("*") ? new(part, 0, null)
            : _scanner.Take("+") ? new(part, 1, null)
            : _scanner.Take("?") ? new(part, 0, 1)
            : _scanner.Take("{") ? ReadCounts(part)
            : null;
        if (repeat is null)
            return part;
        _scanner.Take("?"); // A lazy repetition matches the same strings as a greedy one.
        return repeat;
    }

    private PatternNode.Repeat ReadCounts(PatternNode part)
    {
        int min = ReadCount() ?? throw _scanner.Invalid("expected a number of repetitions");
        int? max = _scanner.Take(",") ? ReadCount() : min;
        if (max < min)
            throw _scanner.Invalid("the maximum number of repetitions is below the minimum");
        _scanner.Expect("}");
        return new PatternNode.Repeat(part, min, max);
    }

    private int? ReadCount()
    {
        string digits = _scanner.TakeWhile(char.IsAsciiDigit);
        if (digits.Length == 0)
            return null;
        return int.TryParse(digits, CultureInfo.InvariantCulture, out int count)
            ? count
            : throw PatternScanner.TooLarge();
    }

    /// <summary>Returns null for a group that only sets options, such as <c>(?i)</c>.</summary>
    private PatternNode? ReadAtom()
    {
        if (_scanner.Rest is ['*' or '+' or '?' or '{', ..])
            throw _scanner.Invalid($"'{_scanner.Rest[0]}' has nothing to repeat");
        if (_scanner.Take("("))
            return ReadGroup();
        bool isMultiline = _options.HasFlag(Options.Multiline);
        if (_scanner.Take("^"))
            return isMultiline ? new PatternNode.Assertion(static (before, _) => before is NoRune or '\n') : Start;
        if (_scanner.Take("$"))
            return isMultiline ? new PatternNode.Assertion(static (_, here) => here is NoRune or '\n') : End;
        foreach ((string token, PatternNode assertion) in Assertions)
        {
            if (_scanner.Take(token))
                return assertion;
        }
        int start = _scanner.Position;
        Predicate<Rune> contains =
            _scanner.Take(".") ? Dot() : new ClassParser(_scanner, _options.HasFlag(Options.IgnoreCase)).Read();
        return new PatternNode.Character(contains, _scanner.Position - start);
    }

    private Predicate<Rune> Dot() =>
        _options.HasFlag(Options.DotMatchesAll) ? static _ => true
        : _mode == RegexMode.Operator ? static rune => rune.Value != '\n'
        : static rune => rune.Value is not ('\n' or '\r');

    private PatternNode.Choice? ReadGroup()
    {
        Options outer = _options;
        if (_scanner.Rest is ['?', '=' or '!', ..] or ['?', '<', '=' or '!', ..])
            throw _scanner.Invalid("look-ahead and look-behind are not supported");
        if (_scanner.Take("?P<") || _scanner.Take("?<"))
        {
            if (_scanner.TakeWhile(static letter => char.IsLetterOrDigit(letter) || letter == '_').Length == 0)
                throw _scanner.Invalid("expected the name of the group");
            _scanner.Expect(">");
        }
        else if (_scanner.Take("?"))
        {
            _options |= ReadOptions();
            if (_scanner.Take("-"))
                _options &= ~ReadOptions();
            if (_scanner.Take(")"))
                return null;
            if (!_scanner.Take(":"))
                throw _scanner.Invalid("expected ':', ')' or one of the flags i, s, m and U");
        }
        PatternNode.Choice inner = _scanner.Nested(ReadChoice);
        _scanner.Expect(")");
        _options = outer;
        return inner;
    }

    /// <summary><c>U</c> swaps greedy and lazy repetition, which does not change whether a string matches.</summary>
    private Options ReadOptions() => _scanner.TakeWhile("ismU".Contains).Aggregate(
        Options.None,
        static (options, letter) => options | letter switch
        {
            'i' => Options.IgnoreCase,
            's' => Options.DotMatchesAll,
            'm' => Options.Multiline,
            _ => Options.None,
        });
}
