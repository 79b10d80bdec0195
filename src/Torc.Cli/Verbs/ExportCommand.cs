using System.CommandLine;
using Torc.Cli.Client;
using Torc.Cli.Migration;
using Torc.Cli.Migration.Target;
using Torc.Cli.Migration.Text;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Platform.Disks;
using Torc.Platform.Settings;
using Torc.Services.Migration;

namespace Torc.Cli.Verbs;

/// <summary><c>torc export</c>: writes a cluster's keys to a file, which appears only once it is complete.</summary>
internal sealed class ExportCommand
{
    internal static readonly string[] Examples =
    [
        "torc export dump.rdb --node db1:6379             write a file that Redis can load",
        "torc export sessions.csv --db 2",
    ];

    private readonly Argument<string> _file = new("file") { Description = "A new .rdb, .csv or .jsonl file." };
    private readonly Option<string> _node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
    private readonly Option<string> _database = VerbOptions.Text("--db", "NUMBER", "Export only this database.");
    private readonly Option<bool> _replace = VerbOptions.Switch("--replace", "Overwrite the file if it exists.");
    private readonly Option<string> _format = VerbOptions.Text("--format", FileFormats.Names,
        "The file's format; valkey is RDB with the field TTLs of Valkey 9. Default: chosen by the extension.");

    internal static Command Make() => new ExportCommand().Describe();

    private static IExportWriter WriterFor(FileFormat format, string path, Stream file) => format switch
    {
        FileFormat.Csv => new CsvRowWriter(file, path.EndsWith(".tsv", StringComparison.Ordinal) ? '\t' : ','),
        FileFormat.Jsonl => new JsonRowWriter(file),
        _ => new RdbWriter(bytes => file.Write(bytes.Span), isForValkey: format == FileFormat.Valkey),
    };

    private static Exporter Export(
        FailoverChannel cluster, IExportWriter writer, int[] databases, CancellationToken cancelled)
    {
        using var progress = new ProgressLine("exporting", new BulkKeyOperations(cluster).CountKeys(databases));
        var exporter = new Exporter(cluster, keys =>
        {
            cancelled.ThrowIfCancellationRequested();
            progress.Add(keys);
        });
        exporter.Run(writer, databases);
        if (cluster.CallOrThrow(0, "FT._LIST").Items.Count > 0)
            exporter.Warnings.Add("search indexes are not exported. Create them again with FT.CREATE");
        if (writer is RdbWriter rdb)
        {
            foreach ((string requirement, long keys) in rdb.Requirements)
                exporter.Warnings.Add($"because of {CountText.Of(keys, "key")}, the file needs {requirement}");
        }
        return exporter;
    }

    private Command Describe()
    {
        var command = new Command("export", "Write a cluster's data to an RDB, CSV or JSON Lines file.")
        {
            _file, _node, _database, _format, _replace,
        };
        var access = new AccessOptions(command);
        command.SetAction((parsed, _) => MigrationFailure.Guard(
            cancelled => Run(parsed, access.Read(parsed), cancelled), static () => "No file was written."));
        return command;
    }

    private bool Run(ParseResult parsed, NodeAccess access, CancellationToken cancelled)
    {
        string path = parsed.GetValue(_file)!, partial = $"{path}.{Environment.ProcessId}.partial";
        FileFormat format = FileFormats.Parse(parsed.GetValue(_format)) ?? FileFormats.OfPath(path)
            ?? throw new SettingException($"{path} does not end in .rdb, .csv or .jsonl. Add --format.");
        int[] databases = VerbOptions.Database(parsed, _database) is { } only ? [only] : [.. ClusterReader.Databases];
        if (path is "" or "-" || path.StartsWith("/dev/", StringComparison.Ordinal) && Path.Exists(path))
            throw new SettingException("the export needs the name of an ordinary file.");
        if (Path.Exists(path) && !parsed.GetValue(_replace))
            throw new MigrationException($"{path} exists. Add --replace to overwrite it");
        using var cluster = new FailoverChannel(new TargetCluster(parsed.GetValue(_node)!, access));
        UnfinishedImport.RequireNone(cluster);
        using var file = new FileStream(partial, FileMode.CreateNew, FileAccess.Write, FileShare.Delete);
        try
        {
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(file.SafeFileHandle, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            using IExportWriter writer = WriterFor(format, path, file);
            Exporter exporter = Export(cluster, writer, databases, cancelled);
            DurableFile.Sync(file);
            DurableFile.Rename(partial, path, overwrite: parsed.GetValue(_replace));
            foreach (string warning in exporter.Warnings)
                Console.Error.WriteLine($"torc: warning: {warning}.");
            Console.WriteLine($"Exported {CountText.Of(exporter.Keys, "key")} to {path}.");
            return true;
        }
        finally
        {
            File.Delete(partial);
        }
    }
}
