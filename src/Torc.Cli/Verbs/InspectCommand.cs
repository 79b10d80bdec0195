using System.CommandLine;
using System.Globalization;
using System.Text;
using Torc.Cli.Terminal;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Platform.Settings;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Inspection;

namespace Torc.Cli.Verbs;

/// <summary>
/// <c>torc inspect FILE</c>: shows and verifies one file of a shard's log. It only reads, so it is safe to use while
/// the node is running.
/// </summary>
internal static class InspectCommand
{
    internal static readonly string[] Examples =
    [
        "torc inspect torc-data/node-0/shard-00/segment-0000000000000001.torc",
        "torc inspect --encryption-key-file /etc/torc/keys torc-data/shard-00/segment-0000000000000001.*",
    ];

    private const int RecordsDefault = 20;

    internal static Command Make()
    {
        var file = new Argument<string>("FILE")
        {
            Description = "A segment, hint or spare file in a shard's directory.",
        };
        var records = new Option<int>("--records")
        {
            Description = $"How many records to list. Default {RecordsDefault}.",
            HelpName = "NUMBER",
            DefaultValueFactory = static _ => RecordsDefault,
        };
        var command = new Command("inspect", "Show and verify a log file, and report any damage.") { file, records };
        var settings = new SettingOptions(command, [.. SettingTable.All.Except([EncryptionSettings.KeyFile, EncryptionSettings.KeyCommand])]);
        command.SetAction(parsed => Run(parsed.GetValue(file)!, parsed.GetValue(records), () => KeySource.Read(settings.Read(parsed))));
        return command;
    }

    private static int Run(string path, int records, Func<KeyRing> readKeys)
    {
        string full = Path.GetFullPath(path);
        if (!File.Exists(full))
        {
            Console.Error.WriteLine($"torc: there is no file {full}. Specify a file in a shard's directory, for "
                + "example torc-data/shard-00/segment-0000000000000001.torc.");
            return ExitCode.Usage;
        }
        string directory = Path.GetDirectoryName(full)!;
        using LocalDisk real = LocalDisk.OpenDirectory(directory);
        StoredName stored = StoredName.Parse(Path.GetFileName(full));
        IDisk disk = stored.IsEncrypted ? new EncryptedDisk(real, readKeys(), directory) : real;
        var lister = new Lister(Console.Out, records);
        FileInspection inspection = SegmentInspector.Inspect(disk, stored.Name, lister);
        if (lister.Skipped > 0)
            Console.Out.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"... and {lister.Skipped:N0} more; use --records to list more"));
        Print(Console.Out, full, stored, inspection);
        return inspection.Problems.Count == 0 ? ExitCode.Done : ExitCode.Failed;
    }

    private static void Print(TextWriter to, string path, StoredName stored, FileInspection inspection)
    {
        to.WriteLine();
        to.WriteLine($"{path}: {inspection.Role}{(inspection.Role != "segment" ? "" : inspection.IsSealed ? ", sealed" : ", not sealed")}");
        if (stored.IsEncrypted)
            to.WriteLine($"  encrypted with key: {stored.KeyId}");
        foreach ((string name, string value) in inspection.Header)
            to.WriteLine($"  {name}: {value}");
        to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  records: {inspection.Records:N0}, ending at offset {inspection.End:N0}"));
        if (inspection.Problems.Count == 0)
        {
            to.WriteLine("No problem found.");
            return;
        }
        to.WriteLine(inspection.IsSealed || inspection.Role != "segment"
            ? $"{inspection.Problems.Count} problems:"
            : $"{inspection.Problems.Count} problems (the end of a segment that is not sealed may be an unfinished write, which recovery cuts off):");
        foreach (Damage problem in inspection.Problems)
            to.WriteLine($"  at offset {problem.Offset}: {problem.Description}");
    }

    /// <summary>Lists the first records, one line each.</summary>
    private sealed class Lister(TextWriter to, int recordsMax) : IInspectionVisitor
    {
        private const int KeyBytesMax = 60;
        private long _seen;

        internal long Skipped => Math.Max(0, _seen - Math.Max(recordsMax, 0));

        public void Visit(in InspectedRecord record)
        {
            if (_seen++ >= recordsMax)
                return;
            if (_seen == 1)
                to.WriteLine($"{"offset",12} {"bytes",9} {"kind",-10} {"database",8} {"partition",9} {"row",9} key");
            string flags = record.Flags == RecordFlags.None ? "" : $" [{record.Flags}]";
            to.WriteLine($"{record.Offset,12} {record.Bytes,9} {record.Kind,-10} {record.Keyspace,8} "
                + $"{record.Partition,9} {record.RowLength,9} {FormatKey(record.Key)}{flags}");
        }

        private static string FormatKey(ReadOnlySpan<byte> key)
        {
            var text = new StringBuilder();
            foreach (byte value in key[..Math.Min(key.Length, KeyBytesMax)])
                _ = value is >= 0x20 and < 0x7F and not (byte)'\\' ? text.Append((char)value) : text.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
            return key.Length > KeyBytesMax ? text.Append("...").ToString() : text.ToString();
        }
    }
}
