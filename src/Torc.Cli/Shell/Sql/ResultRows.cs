using Torc.Cli.Terminal;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell.Sql;

/// <summary>The result of a query, with each value in PostgreSQL's text format.</summary>
internal sealed record ResultRows(string[] Names, string[] Types, IReadOnlyList<string?[]> Rows)
{
    internal static ResultRows Of(RespValue reply)
    {
        string[] Texts(string name) => [.. reply[name]!.Items.Select(static item => item.Text)];
        string[] types = Texts("types");
        return new ResultRows(Texts("columns"), types, [.. reply["rows"]!.Items.Select(row => row.Items.Select((value, column) => value.Kind switch
        {
            RespKind.Null => null,
            RespKind.Integer or RespKind.Boolean when types[column] == "boolean" => value.Integer != 0 ? "t" : "f",
            RespKind.Integer => $"{value.Integer}",
            _ => value.Text,
        }).ToArray())]);
    }

    internal bool IsNumber(int column) => Types[column] is "smallint" or "integer" or "bigint" or "numeric" or "real" or "double precision" or "oid";

    /// <summary>
    /// Formats the rows as CSV. As in PostgreSQL's COPY, NULL is an empty field, and an empty string is a pair of
    /// quotes.
    /// </summary>
    internal IEnumerable<string> Csv(bool isForTerminal) => Rows.Prepend(Names).Select(row => string.Join(',', row.Select(value =>
    {
        string field = value is not null && (value is "" or "\\." || value.AsSpan().ContainsAny(",\"\r\n"))
            ? $"\"{value.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
            : value ?? "";
        return isForTerminal ? TerminalEscaping.Text(field) : field;
    })));

    /// <summary>
    /// Formats each row as a JSON object. A duplicate column name gets a numeric suffix, because JSON parsers would
    /// drop one of the values.
    /// </summary>
    internal IEnumerable<string> Json()
    {
        HashSet<string> taken = [];
        string[] keys = [.. Names.Select(name => TerminalEscaping.JsonString(
            Enumerable.Range(2, Names.Length).Select(number => $"{name}_{number}").Prepend(name).First(taken.Add)))];
        return Rows.Select(row => $"{{{string.Join(',', row.Select((value, column) => $"{keys[column]}:{JsonOf(value, column)}"))}}}");
    }

    private string JsonOf(string? value, int column) => (value, Types[column]) switch
    {
        (null, _) => "null",
        (_, "boolean") => value == "t" ? "true" : "false",
        (_, "json" or "jsonb") => TerminalEscaping.Json(value),
        _ => IsNumber(column) && char.IsAsciiDigit(value[^1]) ? value : TerminalEscaping.JsonString(value),
    };
}
