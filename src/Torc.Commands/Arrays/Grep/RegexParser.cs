using System.Collections;
using System.Globalization;

namespace Torc.Commands.Arrays.Grep;

/// <summary>
/// Reads a POSIX extended regular expression with the extensions and error messages of the TRE library, which Redis
/// uses. This syntax differs from that of JSONPath filters: it works on bytes, a backslash in brackets is literal, and
/// an operator may repeat nothing. Each character of the source stands for one byte.
/// </summary>
internal sealed class RegexParser(string source, bool ignoresCase)
{
    private const int RepeatsMax = 255, HexDigitsMax = 8;
    private const string Invalid = "ERR invalid regular expression: ";

    private int _at, _depth, _groups;
    private int? _highestReference;
    private bool _ignoresCase = ignoresCase, _dotExcludesNewline;

    /// <summary>The first error. The parser then skips the rest of the source, and its result has no meaning.</summary>
    public string? Error { get; private set; }

    private ReadOnlySpan<char> Rest => source.AsSpan(_at);

    private BitArray Dot => _dotExcludesNewline ? ByteClasses.Of('\n').Not() : new BitArray(ByteClasses.Size, true);

    private static RegexNode.Sequence Nothing => new([]);

    public RegexNode Parse()
    {
        RegexNode pattern = ReadChoice();
        if (source.Length == 0)
            Error = "ERR regular expression is empty";
        else if (_highestReference > _groups)
            Fail("Invalid back reference");
        else if (_highestReference is not null)
            Error ??= "ERR regular expression backreferences are not supported";
        return pattern;
    }

    private RegexNode.Sequence Fail(string reason)
    {
        Error ??= Invalid + reason;
        _at = source.Length;
        return Nothing;
    }

    private bool Take(string token)
    {
        bool isNext = Rest.StartsWith(token, StringComparison.Ordinal);
        _at += isNext ? token.Length : 0;
        return isNext;
    }

    private string TakeWhile(Predicate<char> accepts, int lengthMax = int.MaxValue)
    {
        int start = _at;
        while (_at < source.Length && _at - start < lengthMax && accepts(source[_at]))
            _at++;
        return source[start.._at];
    }

    /// <summary>Outside of any group, a closing parenthesis is an ordinary character.</summary>
    private RegexNode.Choice ReadChoice()
    {
        List<RegexNode.Sequence> branches = [Nothing];
        while (!Rest.IsEmpty && (Rest[0] != ')' || _depth == 0))
        {
            if (Take("|"))
                branches.Add(Nothing);
            else
                branches[^1].Parts.Add(ReadRepeats(Take(@"\Q") ? ReadQuoted(branches[^1].Parts) : ReadAtom()));
        }
        return new RegexNode.Choice(branches);
    }

    /// <summary>Adds the text up to <c>\E</c> to a sequence. An operator after that has nothing to repeat.</summary>
    private RegexNode.Sequence ReadQuoted(List<RegexNode> parts)
    {
        while (!Rest.IsEmpty && !Take(@"\E"))
            parts.Add(ReadLiteral());
        return Nothing;
    }

    /// <summary>A lazy repetition matches the same values as a greedy one.</summary>
    private RegexNode ReadRepeats(RegexNode part)
    {
        while (Rest is ['*' or '+' or '?' or '{', ..])
        {
            part = source[_at++] switch
            {
                '*' => new RegexNode.Repeat(part, 0, null),
                '+' => new RegexNode.Repeat(part, 1, null),
                '?' => new RegexNode.Repeat(part, 0, 1),
                _ => ReadCounts(part),
            };
            if (!Take("?") && Rest is ['*' or '+', ..])
                return Fail("Invalid use of repetition operators");
        }
        return part;
    }

    private RegexNode ReadCounts(RegexNode part)
    {
        int start = _at;
        int? min = ReadCount(), max = Take(",") ? ReadCount() : min;
        if (min > max)
            return Fail("Invalid contents of {}");
        if (min > RepeatsMax || max > RepeatsMax)
            return Fail($"Maximum repetition in {{}} larger than {RepeatsMax}");
        if (Rest.IsEmpty)
            return Fail("Missing '}'");
        return _at > start && Take("}") ? new RegexNode.Repeat(part, min ?? 0, max) : Fail("Invalid contents of {}");
    }

    private int? ReadCount() => TakeWhile(char.IsAsciiDigit) switch
    {
        "" => null,
        string digits => int.TryParse(digits, CultureInfo.InvariantCulture, out int count) ? count : int.MaxValue,
    };

    private RegexNode ReadAtom()
    {
        if (Rest[0] is '*' or '+' or '?' or '{')
            return Nothing;
        if (Take("(?"))
            return ReadOptions();
        if (Take("("))
        {
            _groups++;
            return ReadGroup();
        }
        return Take("[") ? ReadBrackets()
            : Take(@"\") ? ReadEscape()
            : Take(".") ? new RegexNode.ByteClass(Dot)
            : Take("^") ? new RegexNode.Assertion(Anchor.Start)
            : Take("$") ? new RegexNode.Assertion(Anchor.End)
            : ReadLiteral();
    }

    private RegexNode.ByteClass ReadLiteral() => new(WithCases(ByteClasses.Of(source[_at++])));

    private BitArray WithCases(BitArray members) => _ignoresCase ? ByteClasses.WithBothCases(members) : members;

    private RegexNode ReadGroup()
    {
        _depth++;
        RegexNode inner = ReadChoice();
        _depth--;
        return Take(")") ? inner : Fail("Missing ')'");
    }

    /// <summary>Reads <c>(?i:group)</c>, or <c>(?i)</c> and the rest of its group, or a comment.</summary>
    private RegexNode ReadOptions()
    {
        (bool, bool) outer = (_ignoresCase, _dotExcludesNewline);
        bool isOn = true;
        foreach (char option in TakeWhile("inrU-".Contains))
        {
            isOn &= option != '-';
            _ignoresCase = option == 'i' ? isOn : _ignoresCase;
            _dotExcludesNewline = option == 'n' ? isOn : _dotExcludesNewline;
        }
        if (Take("#"))
            TakeWhile(static letter => letter != ')');
        RegexNode inner = Take(":") ? ReadGroup() : Take(")") ? ReadChoice() : Fail("Invalid regexp");
        (_ignoresCase, _dotExcludesNewline) = outer;
        return inner;
    }

    private RegexNode ReadEscape()
    {
        if (Rest.IsEmpty)
            return Fail("Trailing backslash");
        char escaped = source[_at++];
        if (char.IsAsciiDigit(escaped))
            _highestReference = Math.Max(_highestReference ?? 0, escaped - '0');
        return escaped switch
        {
            'b' => new RegexNode.Assertion(Anchor.WordBoundary),
            'B' => new RegexNode.Assertion(Anchor.NoWordBoundary),
            '<' => new RegexNode.Assertion(Anchor.WordStart),
            '>' => new RegexNode.Assertion(Anchor.WordEnd),
            'x' => ReadHexadecimal(),
            _ => new RegexNode.ByteClass(ByteClasses.OfEscape(escaped)),
        };
    }

    private RegexNode ReadHexadecimal()
    {
        bool hasBraces = Take("{");
        string digits = TakeWhile(char.IsAsciiHexDigit, hasBraces ? HexDigitsMax : 2);
        long value = long.Parse("0" + digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        if (hasBraces && !Take("}"))
            return Fail("Missing '}'");
        return new RegexNode.ByteClass(WithCases(ByteClasses.Of(value)));
    }

    private RegexNode.ByteClass ReadBrackets()
    {
        bool isNegated = Take("^");
        var members = new BitArray(ByteClasses.Size);
        for (int start = _at; Error is null && (_at == start || !Take("]"));)
        {
            if (TryAddItem(members, isFirst: _at == start) is { } error)
                Fail(error);
        }
        WithCases(members);
        return new RegexNode.ByteClass(isNegated ? members.Not() : members);
    }

    /// <summary>Reads a character, a range or a named class. Returns an error message, or null on success.</summary>
    private string? TryAddItem(BitArray members, bool isFirst)
    {
        if (Rest is [char low, '-', not ']' and char high, ..])
        {
            _at += 3;
            for (int value = low; value <= high; value++)
                members[value] = true;
            return low <= high ? null : "Invalid character range";
        }
        if (Take("[:"))
        {
            if (ByteClasses.FindNamed(TakeWhile(static letter => letter != ':')) is not { } named || Rest.IsEmpty)
                return "Unknown character class name";
            members.Or(named);
            _at = Math.Min(_at + ":]".Length, source.Length);
            return null;
        }
        if (Rest is [] or ['[', '.' or '=', ..])
            return Rest.IsEmpty ? "Missing ']'" : "Unknown collating element";
        if (!isFirst && Rest is ['-', not ']', ..])
            return "Invalid character range";
        members[source[_at++]] = true;
        return null;
    }
}
