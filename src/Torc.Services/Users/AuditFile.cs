using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Encodings.Web;
using System.Text.Json;
using Torc.Node.Clients.Access;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Services.Users;

/// <summary>
/// Writes the audit log as JSON lines on a dedicated thread, so that clients never wait for it. The file is reopened
/// for each batch, so it can be rotated at any time. Records that do not fit in the queue or cannot be written are
/// counted, and a later line reports how many were lost.
/// </summary>
internal sealed class AuditFile : IDisposable
{
    /// <summary>
    /// The size limit of the queue. Denials, which anyone can cause, may fill only half of it, so that they cannot
    /// crowd out administrative commands.
    /// </summary>
    private const long WaitingBytesMax = 32 << 20;

    private const int BatchBytes = 1 << 20;
    // Relaxed escaping is safe, because the output is never embedded in HTML.
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly BlockingCollection<byte[]> _waiting = [];
    private readonly string _path;
    private readonly Func<ushort> _node;
    private readonly ILogger _log;
    private readonly Thread _writer;
    private long _waitingBytes, _lost;
    private bool _isFailing;

    /// <exception cref="SettingException">The file cannot be written.</exception>
    internal AuditFile(string path, Func<ushort> node, ILogger log)
    {
        (_path, _node, _log) = (path, node, log);
        if (Append([]) is { } problem)
            throw new SettingException(
                $"{UserSettings.AuditLog.Name}: {problem} Specify a file in a directory that the node can write to.");
        _writer = new Thread(WriteAll) { Name = "audit", IsBackground = true };
        _writer.Start();
    }

    internal void Add(AuditRecord record)
    {
        byte[] line = Line(record.WallMs, json => Write(json, record));
        if (Interlocked.Add(ref _waitingBytes, line.Length) <= WaitingBytesMax / (record.Outcome == AuditRecord.Denied ? 2 : 1))
        {
            _waiting.Add(line);
            return;
        }
        Interlocked.Add(ref _waitingBytes, -line.Length);
        Interlocked.Increment(ref _lost);
    }

    /// <summary>
    /// Flushes the queue and stops the writer. It uses an empty line as a sentinel instead of closing the queue,
    /// because open sessions may still add records, which must not throw.
    /// </summary>
    public void Dispose()
    {
        _waiting.Add([]);
        _writer.Join();
    }

    private static void Write(Utf8JsonWriter json, AuditRecord record)
    {
        json.WriteString("outcome", record.Outcome);
        json.WriteString("user", record.User);
        json.WriteString("address", record.Address);
        json.WriteNumber("client", record.Client);
        json.WriteString("context", record.Origin);
        json.WriteString("command", record.Command);
        if (record.Reason is not null)
            json.WriteString("reason", record.Reason);
        if (record.Subject is not null)
            json.WriteString("object", record.Subject);
        if (record.Arguments.Count == 0)
            return;
        json.WriteStartArray("arguments");
        foreach (string argument in record.Arguments)
            json.WriteStringValue(argument);
        json.WriteEndArray();
    }

    private byte[] Line(long wallMs, Action<Utf8JsonWriter> write)
    {
        var line = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line, Json))
        {
            json.WriteStartObject();
            json.WriteString("time", DateTime.UnixEpoch.AddMilliseconds(wallMs));
            json.WriteNumber("node", _node());
            write(json);
            json.WriteEndObject();
        }
        return [.. line.WrittenSpan, (byte)'\n'];
    }

    private void WriteAll()
    {
        var batch = new ArrayBufferWriter<byte>();
        for (bool isLast = false; !isLast; batch.ResetWrittenCount())
        {
            int lines = 0;
            for (byte[]? line = _waiting.Take(); line is not null; line = batch.WrittenCount < BatchBytes && _waiting.TryTake(out byte[]? next) ? next : null)
            {
                isLast |= line.Length == 0;
                lines += line.Length == 0 ? 0 : 1;
                batch.Write(line);
            }
            Interlocked.Add(ref _waitingBytes, -batch.WrittenCount);
            long lost = Interlocked.Exchange(ref _lost, 0);
            if (lost > 0)
                batch.Write(Line(HostClock.Now.WallMs, json => json.WriteNumber("lost", lost)));
            string? problem = Append(batch.WrittenSpan);
            if (problem is not null)
                Interlocked.Add(ref _lost, lost + lines);
            if (problem is not null && !_isFailing)
                _log.AuditNotWritten(problem);
            _isFailing = problem is not null;
        }
    }

    /// <summary>Appends lines to the file. Returns an error message, or null on success.</summary>
    private string? Append(ReadOnlySpan<byte> lines)
    {
        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.Append,
                Access = FileAccess.Write,
                Share = FileShare.ReadWrite | FileShare.Delete,
                BufferSize = 0
            };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using var file = new FileStream(_path, options);
            file.Write(lines);
            return null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return $"{_path} cannot be written: {error.Message}";
        }
    }
}
