using System.Buffers;
using System.Text;
using Torc.Sql.Syntax;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>The options of a COPY statement, and the formatting of its output lines.</summary>
internal sealed record CopyFormat(bool IsCsv, bool HasHeader, char Delimiter, string Null, char Quote, char Escape)
{
    /// <summary>
    /// The text format escapes each of these control characters as a backslash followed by the letter at the same index
    /// in <see cref="EscapeLetters"/>.
    /// </summary>
    public const string ControlCharacters = "\b\f\n\r\t\v", EscapeLetters = "bfnrtv";

    private static readonly SearchValues<char> Escaped = SearchValues.Create(ControlCharacters + "\\");

    public static CopyFormat Of(Option[] options)
    {
        Option? Find(string name) => options.LastOrDefault(option => option.Name == name);

        if (options.FirstOrDefault(static option => option.Name is not ("format" or "header" or "delimiter" or "null"
            or "quote" or "escape" or "freeze" or "encoding")) is { } unknown)
            throw SqlException.NotSupported($"the option {SqlException.Quote(unknown.Name)} of COPY", unknown.At,
                "Supported options are FORMAT, HEADER, DELIMITER, NULL, QUOTE and ESCAPE.");
        if (Find("format") is { Value: not ("text" or "csv") } other)
            throw SqlException.NotSupported($"COPY in the format {SqlException.Quote(other.Value)}", other.At, "Use FORMAT text or FORMAT csv.");
        if (Find("encoding") is { } encoding && encoding.Value.ToLowerInvariant() is not ("utf8" or "utf-8"))
            throw SqlException.NotSupported("an encoding other than UTF8", encoding.At);
        bool isCsv = Find("format")?.Value == "csv";
        if (!isCsv && (Find("quote") ?? Find("escape")) is { } csvOption)
            throw new SqlException(SqlState.NotSupported, $"COPY {csvOption.Name} is available only in CSV mode", csvOption.At);
        bool hasHeader = Find("header") is { } header && (TextForm.ParseBoolean(header.Value)
            ?? throw new SqlException(SqlState.Syntax, "header requires a Boolean value", header.At));
        char quote = CharOption(Find("quote"), '"'), delimiter = CharOption(Find("delimiter"), isCsv ? ',' : '\t');
        if (isCsv ? delimiter == quote : delimiter is '\\' or '.' or (>= 'a' and <= 'z') or (>= '0' and <= '9'))
            throw new SqlException(SqlState.BadParameter, $"COPY delimiter cannot be \"{delimiter}\"");
        return new CopyFormat(isCsv, hasHeader, delimiter, Find("null")?.Value ?? (isCsv ? "" : "\\N"), quote, CharOption(Find("escape"), quote));
    }

    public string FormatLine(IEnumerable<string?> fields) => string.Join(Delimiter,
        fields.Select(field => field is null ? Null : IsCsv ? Quoted(field) : WithBackslashes(field))) + "\n";

    private static char CharOption(Option? option, char defaultValue) => option is null ? defaultValue
        : option.Value is [< '\x80' and not ('\n' or '\r') and var letter] ? letter
        : throw new SqlException(SqlState.NotSupported,
            $"COPY {option.Name} must be a single one-byte character other than a line break", option.At);

    private string Quoted(string field)
    {
        // An unquoted \. would be read as the end-of-data marker.
        if (field != Null && field != "\\." && field.AsSpan().IndexOfAny([Delimiter, Quote, '\n', '\r']) < 0)
            return field;
        var text = new StringBuilder().Append(Quote);
        foreach (char letter in field)
            (letter == Quote || letter == Escape ? text.Append(Escape) : text).Append(letter);
        return text.Append(Quote).ToString();
    }

    private string WithBackslashes(string field)
    {
        if (!field.AsSpan().ContainsAny(Escaped) && !field.Contains(Delimiter, StringComparison.Ordinal))
            return field;
        var text = new StringBuilder();
        foreach (char letter in field)
        {
            int control = ControlCharacters.IndexOf(letter, StringComparison.Ordinal);
            (control >= 0 || letter == '\\' || letter == Delimiter ? text.Append('\\') : text).Append(control >= 0 ? EscapeLetters[control] : letter);
        }
        return text.ToString();
    }
}
