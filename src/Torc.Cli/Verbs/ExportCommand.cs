using System.CommandLine;
using Torc.Cli.Client;
using Torc.Cli.Migration;
using Torc.Cli.Migration.Target;
using Torc.Cli.Migration.Text;
using Torc.Cli.Restore;
using Torc.Services.Migration;

namespace Torc.Cli.Verbs;

/// <summary><c>torc export</c>: writes a running cluster's keys to a file.</summary>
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
        int[] databases = VerbOptions.Database(parsed, _database) is { } only ? [only] : [.. ClusterReader.Databases];
        var file = new ExportFile(parsed.GetValue(_file)!, parsed.GetValue(_format), parsed.GetValue(_replace));
        using var cluster = new FailoverChannel(new TargetCluster(parsed.GetValue(_node)!, access));
        UnfinishedImport.RequireNone(cluster);
        file.Write(exporter =>
        {
            using var progress = new ProgressLine("exporting", new BulkKeyOperations(cluster).CountKeys(databases));
            exporter.WriteCluster(cluster, databases, keys =>
            {
                cancelled.ThrowIfCancellationRequested();
                progress.Add(keys);
            });
            if (cluster.CallOrThrow(0, "FT._LIST").Items.Count > 0)
                exporter.Warnings.Add(ExportFile.IndexWarning);
        });
        return true;
    }
}
