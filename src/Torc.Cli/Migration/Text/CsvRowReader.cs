using System.Globalization;
using CsvHelper;
using CsvHelper.Configuration;

namespace Torc.Cli.Migration.Text;

/// <summary>
/// Reads CSV whose columns are the fields of a <see cref="TextRow"/>, in any order. The header is the first line with
/// columns for a key and a value, and it determines the separator.
/// </summary>
internal sealed class CsvRowReader : IRowReader
{
    private const string Separators = ",;\t|";
    private const int TitleLinesMax = 20;

    private string[] _columns = [];

    public long Line { get; private set; }

    public IEnumerable<TextRow> Read(TextReader text, Action<string> warn)
    {
        (char separator, bool isPadded) = FindHeader(text, warn);
        long headerLine = Line;
        int literalQuotes = 0;
        var settings = new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = $"{separator}",
            IgnoreBlankLines = false,
            TrimOptions = isPadded ? TrimOptions.Trim : TrimOptions.None,
            BadDataFound = bad => literalQuotes += CountLiteralQuotes(bad.Field, separator),
        };
        using var csv = new CsvParser(text, settings, leaveOpen: true);
        for (Line++; csv.Read(); Line = headerLine + csv.RawRow + 1)
        {
            literalQuotes = 0;
            string[] cells = csv.Record ?? []; // calls BadDataFound
            if ((csv.RawRecord.AsSpan().Count('"') - literalQuotes) % 2 != 0)
                throw MisplacedQuote();
            if (!cells.All(string.IsNullOrWhiteSpace))
                yield return RowOf(cells);
        }
    }

    /// <summary>
    /// CSV writers quote a cell that contains a quote. Files with tabs or bars usually come from programs that quote
    /// nothing, such as database shells, so a quote there is data unless it begins the cell.
    /// </summary>
    private static int CountLiteralQuotes(string cell, char separator) =>
        separator is '\t' or '|' && cell.AsSpan().TrimStart(' ') is not ['"', ..]
            ? cell.AsSpan().Count('"')
            : throw MisplacedQuote();

    private static InvalidDataException MisplacedQuote() => new("a quote is misplaced or never closed. Put a cell that "
        + "contains quotes in quotes, and double those inside it");

    private static string ColumnOf(string cell) => cell.Trim().Trim('"').Trim().ToLowerInvariant().Replace(' ', '_');

    /// <summary>Spaces around cells are part of the data, unless the header has them too.</summary>
    private (char Separator, bool IsPadded) FindHeader(TextReader text, Action<string> warn)
    {
        List<long> titles = [];
        while (titles.Count <= TitleLinesMax && text.ReadLine() is { } line)
        {
            Line++;
            foreach (char separator in Separators)
            {
                string[] cells = line.Split(separator);
                _columns = [.. cells.Select(ColumnOf)];
                if (!_columns.Intersect(["key", "key_base64"]).Any() || !_columns.Intersect(["value", "dump"]).Any())
                    continue;
                CheckColumns();
                titles.ForEach(title => warn($"line {title} is above the header, and is not imported"));
                return (separator, cells.Any(static cell => cell != cell.Trim()));
            }
            if (line.AsSpan().ContainsAnyExcept(Separators + " ") && !line.StartsWith("sep=", StringComparison.Ordinal))
                titles.Add(Line);
        }
        Line = 1;
        throw new InvalidDataException("there is no header with the columns key and value, separated by commas, "
            + "semicolons, tabs or bars. To load a table as one hash per row, use COPY in SQL");
    }

    private void CheckColumns()
    {
        HashSet<string> unused = [.. TextRow.Names, CsvRowWriter.EscapedColumn];
        if (Array.Find(_columns, column => column.Length > 0 && !unused.Remove(column)) is { } wrong)
        {
            throw new InvalidDataException(
                $"the column {TextRow.Quote(wrong)} is repeated, or is not one of {string.Join(", ", TextRow.Names)}");
        }
    }

    private TextRow RowOf(string[] cells)
    {
        if (cells.Where((cell, at) => cell.Length > 0 && _columns.ElementAtOrDefault(at) is null or "").Any())
            throw new InvalidDataException("a cell has no column name. Put a value that has a separator in quotes");
        if (cells.Length <= Array.FindLastIndex(_columns, static column => column.Length > 0))
            throw new InvalidDataException($"the row has only {cells.Length} of {_columns.Length} cells");
        if (cells.Select(ColumnOf).SequenceEqual(_columns))
            throw new InvalidDataException("the header is repeated. Remove this row");
        bool isEscaped = Cell(CsvRowWriter.EscapedColumn)?.ToLowerInvariant() switch
        {
            null or "no" or "false" => false,
            CsvRowWriter.Escaped or "true" => true,
            _ => throw new InvalidDataException($"{CsvRowWriter.EscapedColumn} must be yes or empty"),
        };
        var row = TextRow.FromFields(name => Cell(name) is ['\'', .. var rest] && isEscaped ? rest : Cell(name));
        return row is { Value: null, Dump: null } ? row with { Value = "" } : row;

        string? Cell(string name)
        {
            string cell = cells.ElementAtOrDefault(Array.IndexOf(_columns, name)) ?? "";
            return (name is "key" or "value" ? cell : cell.Trim()) is { Length: > 0 } text ? text : null;
        }
    }
}
