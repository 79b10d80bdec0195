namespace Torc.Sql.Functions;

/// <summary>The options of a regular expression, from a function's flags or from a leading <c>(?letters)</c>.</summary>
internal readonly record struct PatternOptions
{
    public const string FlagLetters = "cimnpqstwx";

    public bool IgnoresCase { get; init; }

    /// <summary>A dot and a negated bracket expression do not match a newline.</summary>
    public bool StopsAtNewline { get; init; }

    /// <summary><c>^</c> and <c>$</c> also match next to a newline.</summary>
    public bool AnchorsLines { get; init; }

    /// <summary>White space and <c>#</c> comments are ignored.</summary>
    public bool IgnoresWhitespace { get; init; }

    /// <summary>No character is an operator.</summary>
    public bool IsLiteral { get; init; }

    /// <summary>A later letter overrides an earlier one. Letters that are not options are skipped.</summary>
    public PatternOptions WithFlags(string letters) => letters.Aggregate(this, static (options, letter) => letter switch
    {
        'i' or 'c' => options with { IgnoresCase = letter == 'i' },
        'x' or 't' => options with { IgnoresWhitespace = letter == 'x' },
        'q' => options with { IsLiteral = true },
        'm' or 'n' => options with { StopsAtNewline = true, AnchorsLines = true },
        'p' => options with { StopsAtNewline = true, AnchorsLines = false },
        'w' => options with { StopsAtNewline = false, AnchorsLines = true },
        's' => options with { StopsAtNewline = false, AnchorsLines = false },
        _ => options,
    });
}
