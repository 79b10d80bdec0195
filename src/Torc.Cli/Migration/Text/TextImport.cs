using System.IO.Hashing;
using System.Text;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Text;

/// <summary>Reads the rows of a text file.</summary>
internal interface IRowReader
{
    /// <summary>The number of the line on which the current row begins.</summary>
    long Line { get; }

    /// <exception cref="InvalidDataException">The current row is malformed.</exception>
    IEnumerable<TextRow> Read(TextReader text, Action<string> warn);
}

/// <summary>
/// Imports a CSV or JSON Lines file. It handles character encoding, duplicate keys and the line numbers in errors for
/// both formats.
/// </summary>
internal static class TextImport
{
    internal static void Read(Stream file, string name, FileFormat format, Action<SourceRecord> onRecord)
    {
        // The encoding needs a preamble. Otherwise StreamReader would switch to a lenient decoder on seeing a UTF-8
        // byte order mark.
        var strict = new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);
        using var text = new StreamReader(file, strict, detectEncodingFromByteOrderMarks: true, leaveOpen: true);
        IRowReader rows = format == FileFormat.Csv ? new CsvRowReader() : new JsonRowReader();
        var keys = new HashSet<UInt128>();
        try
        {
            foreach (TextRow row in rows.Read(text, warning => onRecord(new WarningRecord($"{name}: {warning}"))))
            {
                KeyRecord record = row.ToRecord();
                if (!keys.Add(XxHash128.HashToUInt128(record.Value.Key, seed: record.Database)))
                    throw new InvalidDataException($"an earlier row has the same key, {KeyText.Of(record.Value.Key)}");
                onRecord(record);
            }
        }
        catch (InvalidDataException error)
        {
            throw new MigrationException($"{name}, line {rows.Line}: {error.Message}");
        }
        catch (DecoderFallbackException)
        {
            throw new MigrationException($"{name} is not UTF-8 text. Save it as UTF-8 (in Excel, as \"CSV UTF-8\")");
        }
    }
}
