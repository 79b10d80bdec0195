using Torc.Cli.Migration.Text;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Platform.Disks;
using Torc.Platform.Settings;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>The file that an export writes. It appears only once it is complete.</summary>
internal sealed class ExportFile
{
    internal const string IndexWarning = "search indexes are not exported. Create them again with FT.CREATE";

    private readonly string _path;
    private readonly FileFormat _format;
    private readonly bool _replaces;

    /// <summary>Checks the arguments, and writes nothing yet.</summary>
    internal ExportFile(string path, string? format, bool replaces)
    {
        _path = path;
        _replaces = replaces;
        _format = FileFormats.Parse(format) ?? FileFormats.OfPath(path)
            ?? throw new SettingException($"{path} does not end in .rdb, .csv or .jsonl. Add --format.");
        if (path is "" or "-" || path.StartsWith("/dev/", StringComparison.Ordinal) && Path.Exists(path))
            throw new SettingException("the export needs the name of an ordinary file.");
        if (Path.Exists(path) && !replaces)
            throw new MigrationException($"{path} exists. Add --replace to overwrite it");
    }

    /// <summary>Creates the file with the keys that <paramref name="export"/> writes, and prints the result.</summary>
    internal void Write(Action<Exporter> export)
    {
        string partial = $"{_path}.{Environment.ProcessId}.partial";
        using var file = new FileStream(partial, FileMode.CreateNew, FileAccess.Write, FileShare.Delete);
        try
        {
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(file.SafeFileHandle, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            using IExportWriter writer = WriterFor(file);
            var exporter = new Exporter(writer);
            export(exporter);
            writer.Finish();
            DurableFile.Sync(file);
            DurableFile.Rename(partial, _path, overwrite: _replaces);
            if (writer is RdbWriter rdb)
            {
                foreach ((string requirement, long keys) in rdb.Requirements)
                    exporter.Warnings.Add($"because of {CountText.Of(keys, "key")}, the file needs {requirement}");
            }
            foreach (string warning in exporter.Warnings)
                Console.Error.WriteLine($"torc: warning: {warning}.");
            Console.WriteLine($"Exported {CountText.Of(exporter.Keys, "key")} to {_path}.");
        }
        finally
        {
            File.Delete(partial);
        }
    }

    private IExportWriter WriterFor(Stream file) => _format switch
    {
        FileFormat.Csv => new CsvRowWriter(file, _path.EndsWith(".tsv", StringComparison.Ordinal) ? '\t' : ','),
        FileFormat.Jsonl => new JsonRowWriter(file),
        _ => new RdbWriter(bytes => file.Write(bytes.Span), _format == FileFormat.Valkey, truncate: file.SetLength),
    };
}
