using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CsvHelper;
using CsvHelper.Configuration;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;

namespace Torc.Cli.Migration.Text;

/// <summary>
/// Writes CSV that is safe to open in a spreadsheet. A cell that a spreadsheet would take for a formula, a number or a
/// date gets a leading apostrophe. An extra column marks such rows, so that an import removes only these apostrophes.
/// </summary>
internal sealed partial class CsvRowWriter : IExportWriter
{
    internal const string EscapedColumn = "escaped", Escaped = "yes";

    /// <summary>A spreadsheet may split at any of the usual separators.</summary>
    private static readonly SearchValues<char> NeedQuotes = SearchValues.Create(" ,;|\t\r\n\"");

    private readonly CsvWriter _csv;

    internal CsvRowWriter(Stream output, char separator)
    {
        var settings = new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = $"{separator}",
            ShouldQuote = static cell => cell.Field.AsSpan().ContainsAny(NeedQuotes),
        };
        // Excel needs the byte order mark to recognize UTF-8.
        _csv = new CsvWriter(new StreamWriter(output, Encoding.UTF8, leaveOpen: true), settings);
        WriteRow([.. TextRow.Names, EscapedColumn]);
    }

    public void WriteKey(int database, SavedValue value)
    {
        var row = TextRow.Of(database, value);
        TextRow safe = row with
        {
            Key = Escape(row.Key),
            Value = Escape(row.Value),
            KeyBase64 = Escape(row.KeyBase64),
            ExpiresAt = row.ExpiresAt is [.., 'Z'] ? row.ExpiresAt : Escape(row.ExpiresAt),
        };
        WriteRow([.. safe.Fields, safe == row ? null : Escaped]);
    }

    public bool TryWriteFunction(ReadOnlySpan<byte> code) => false;

    public void Finish() => _csv.Flush();

    public void Dispose() => _csv.Dispose();

    private static string? Escape(string? cell) => cell is not null && ConvertedBySpreadsheet().IsMatch(cell) ? "'" + cell : cell;

    [GeneratedRegex(
        @"^([^\p{L}{\[]|(true|false)\s*$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[ ./-]*\d)",
        RegexOptions.IgnoreCase)]
    private static partial Regex ConvertedBySpreadsheet();

    private void WriteRow(string?[] cells)
    {
        foreach (string? cell in cells)
            _csv.WriteField(cell ?? "");
        _csv.NextRecord();
    }
}
