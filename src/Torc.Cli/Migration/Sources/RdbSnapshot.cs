using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>Reads an RDB snapshot from a file or a server, and names the key and the offset of an error.</summary>
internal static class RdbSnapshot
{
    /// <summary>Returns the database that is selected after the snapshot.</summary>
    /// <param name="input">The input, positioned at the RDB header.</param>
    /// <param name="name">The name of the file or server, for error messages.</param>
    /// <param name="isFile">If false, an early end is a lost connection, which the caller may retry.</param>
    /// <param name="onRecord">Receives the records.</param>
    /// <param name="spool">
    /// Allows spooling large collections to temporary files. If null, every value is held in memory.
    /// </param>
    internal static int Read(
        SourceInput input, string name, bool isFile, Action<SourceRecord> onRecord, SpoolOptions? spool = null)
    {
        using var reader = new RdbReader(input, spool);
        try
        {
            foreach (SourceRecord record in reader.Read())
                onRecord(record);
            return reader.StreamDatabase;
        }
        catch (Exception error) when (error is InvalidDataException || (isFile && error is EndOfStreamException))
        {
            string relation = reader.IsInValue ? "key" : "after key";
            string key = reader.Key is null ? "" : $", {relation} {KeyText.Of(reader.Key)}";
            string cause = error is InvalidDataException ? error.Message : "the file is truncated or damaged";
            throw new MigrationException($"{name}, offset {reader.Offset}{key}: {cause}");
        }
    }
}
