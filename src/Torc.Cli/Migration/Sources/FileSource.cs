using System.Buffers;
using System.Text;
using Torc.Cli.Migration.Text;
using Torc.Cli.Restore;
using Torc.Commands.Migration;

namespace Torc.Cli.Migration.Sources;

/// <summary>An RDB file, an append-only file or directory, or a CSV or JSON Lines file.</summary>
/// <param name="path">The file or directory.</param>
/// <param name="format">Null to choose by the file's first bytes and its extension.</param>
internal sealed class FileSource(string path, FileFormat? format) : IImportSource
{
    private const int TransferMarkBytes = 40;

    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdef"u8);

    public string Name => path;

    public bool IsFile => true;

    internal bool IsText => (format ?? FileFormats.OfPath(path)) is FileFormat.Csv or FileFormat.Jsonl;

    private bool HasManifest =>
        Directory.Exists(path) || path.EndsWith(AofManifest.Extension, StringComparison.Ordinal);

    /// <summary>Returns a fingerprint of the files' sizes and modification times, for detecting changes.</summary>
    internal string ReadFingerprint() => string.Join(' ', ListFiles().Select(static name => new FileInfo(name))
        .Select(static file => file.Exists ? $"{file.Length}:{file.LastWriteTimeUtc.Ticks}" : ""));

    public void Read(string step, Action<SourceRecord> onRecord, SpoolOptions? spool, CancellationToken cancelled)
    {
        string[] files = ListFiles();
        if (Array.Find(files, static file => !File.Exists(file)) is { } missing)
            throw new MigrationException($"there is no file {missing}. For a running server, use redis://HOST:PORT");
        using var progress = new ProgressLine(step, files.Sum(static file => new FileInfo(file).Length));
        foreach ((int index, string name) in files.Index())
        {
            using FileStream file = File.OpenRead(name);
            if (!file.CanSeek)
                throw new MigrationException($"{name} is a pipe, but it has to be read twice. Save it to a file first");
            if (file.Length == 0 && !HasManifest)
                throw new MigrationException($"{name} is empty");
            long shown = 0;
            ReadFile(file, name, isIncrement: index > 0, spool, record =>
            {
                cancelled.ThrowIfCancellationRequested();
                onRecord(record);
                if (file.Position > shown)
                    progress.Add(file.Position - shown);
                shown = file.Position;
            });
        }
    }

    private static void ReadCommands(SourceInput input, string name, Action<SourceRecord> onRecord)
    {
        long offset = input.Offset;
        bool isInTransaction = false;
        try
        {
            for (; input.Peek() >= 0; offset = input.Offset)
            {
                if (input.ReadCommand() is not { } command)
                    continue;
                isInTransaction |= Ascii.EqualsIgnoreCase(command[0], "MULTI"u8);
                isInTransaction &= !Ascii.EqualsIgnoreCase(command[0], "EXEC"u8);
                onRecord(new CommandRecord(command));
            }
            if (isInTransaction)
                throw new EndOfStreamException();
        }
        catch (Exception error) when (error is InvalidDataException or EndOfStreamException)
        {
            throw new MigrationException($"{name}, offset {offset}: " + (error is InvalidDataException
                ? error.Message
                : "the file ends inside a command or transaction. To drop it, run redis-check-aof --fix on a copy"));
        }
    }

    /// <summary>
    /// Skips the random marker that ends a diskless replication transfer. <c>redis-cli --rdb</c> normally truncates it,
    /// but cannot do so when it writes to a pipe.
    /// </summary>
    private static void SkipTransferMark(SourceInput input, long bytesLeft, string name)
    {
        if (input.Peek() is < 0 or '*' or '#' or '\r' or '\n')
            return;
        long offset = input.Offset;
        if (bytesLeft != TransferMarkBytes || input.Take(TransferMarkBytes).ContainsAnyExcept(HexDigits))
        {
            throw new MigrationException($"{name}, offset {offset}: the snapshot is followed by "
                + $"{CountText.Of(bytesLeft, "byte")} of something other than commands. If they hold no data, remove "
                + $"them with 'truncate -s {offset}' on a copy");
        }
    }

    private string[] ListFiles() => HasManifest ? AofManifest.FilesOf(path) : [path];

    private void ReadFile(
        FileStream file, string name, bool isIncrement, SpoolOptions? spool, Action<SourceRecord> onRecord)
    {
        byte[] start = new byte[Math.Min(file.Length, 8)];
        file.ReadExactly(start);
        file.Position = 0;
        FileFormat? chosen = format ?? FileFormats.OfPath(name);
        bool hasSnapshot = !isIncrement && RdbReader.IsRdb(start);
        if (chosen is FileFormat.Csv or FileFormat.Jsonl)
        {
            TextImport.Read(file, name, chosen.Value, onRecord);
            return;
        }
        if (!hasSnapshot && start is not ([] or [(byte)'*' or (byte)'#', ..]))
        {
            throw new MigrationException($"{name} is neither an RDB file nor an append-only file. Unpack it if it is "
                + "compressed, or add --format csv or --format jsonl");
        }
        var input = new SourceInput(file);
        if (hasSnapshot)
        {
            RdbSnapshot.Read(input, name, isFile: true, onRecord, spool);
            SkipTransferMark(input, file.Length - input.Offset, name);
        }
        ReadCommands(input, name, onRecord);
    }
}
