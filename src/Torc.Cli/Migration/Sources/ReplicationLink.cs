using System.Net.Sockets;
using System.Text;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Commands.Migration;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// A replica's side of Redis's replication protocol. The primary sends a snapshot, unless it can continue from the
/// replica's offset, and then its write commands. One thread reads, and a timer keeps the connection alive.
/// </summary>
internal sealed class ReplicationLink : IDisposable
{
    /// <summary>Redis's default repl-timeout. A primary sends a PING every ten seconds.</summary>
    private const int SilenceMsMax = 60_000;

    private const int HeartbeatMs = 1_000;

    /// <summary>Valkey sends field TTLs only to a replica that announces a version which has them.</summary>
    private const string ValkeyVersion = "9.1.0";

    private readonly HostAndPort _address;
    private readonly NodeAccess _access;
    private readonly string _spoolDirectory;
    private readonly Stream _stream;
    private readonly CancellationTokenRegistration _cancellation;
    private readonly Lock _sending = new();
    private Timer? _heartbeat;
    private long _acknowledged = -1;

    internal ReplicationLink(HostAndPort address, NodeAccess access, string spoolDirectory, CancellationToken cancelled)
    {
        _address = address;
        _access = access;
        _spoolDirectory = spoolDirectory;
        Socket socket = ClientSocket.Connect(address.Host, address.Port, access.TimeoutMs);
        socket.ReceiveTimeout = access.TimeoutMs == 0 ? 0 : Math.Max(access.TimeoutMs, SilenceMsMax);
        _stream = access.ClientsTls is { } tls
            ? ClientSocket.Secure(socket, tls, address.Host)
            : new NetworkStream(socket, ownsSocket: true);
        _cancellation = cancelled.Register(socket.Dispose);
        Input = new SourceInput(_stream);
    }

    internal SourceInput Input { get; }

    /// <summary>
    /// Converts an error reply to an exception, which is an <see cref="IOException"/> if a retry may succeed.
    /// </summary>
    internal static Exception ExceptionFor(HostAndPort server, string error) => error.Split(' ')[0] switch
    {
        "LOADING" or "BUSY" or "NOMASTERLINK" or "MASTERDOWN" => new IOException($"{server} says: {error}"),
        "NOAUTH" or "WRONGPASS" => new MigrationException($"{server} says: {error.TrimEnd('.')}. Put the password in "
            + $"the URL or in the variable {RedisSource.PasswordVariable}"),
        _ => new MigrationException($"{server} says: {error.TrimEnd('.', ' ')}. The import needs the commands INFO, "
            + "REPLCONF, PSYNC and SYNC. If your provider blocks them, import one of its RDB backups instead"),
    };

    /// <summary>A primary asks for an acknowledgment when a client calls WAIT, and before it shuts down.</summary>
    internal static bool AsksForAcknowledgment(byte[][]? command) => command is [var name, var option, ..]
        && Ascii.EqualsIgnoreCase(name, "REPLCONF"u8) && Ascii.EqualsIgnoreCase(option, "GETACK"u8);

    internal void RequestSnapshot()
    {
        Handshake();
        Call("REPLCONF", "rdb-only", "1");
        Send("SYNC");
    }

    /// <summary>Returns the stream's ID, and the offset of a snapshot if the primary sends one first.</summary>
    internal (string ReplicationId, long? SnapshotOffset) RequestChanges(string replicationId, long offset)
    {
        Handshake();
        string reply = Call("PSYNC", replicationId, replicationId == "?" ? "-1" : $"{offset + 1}");
        _heartbeat = new Timer(_ => SendHeartbeat(), null, HeartbeatMs, HeartbeatMs);
        return reply.Split(' ') switch
        {
            ["+CONTINUE"] => (replicationId, null),
            ["+CONTINUE", var id] => (id, null),
            ["+FULLRESYNC", var id, var start] when long.TryParse(start, out long at) => (id, at),
            _ => throw ExceptionFor(_address, reply[1..]),
        };
    }

    /// <summary>Returns the database that is selected after the snapshot.</summary>
    internal int ReadSnapshot(
        Action<SourceRecord> onRecord, SpoolOptions? collectionSpool, int snapshotsAtOnce, CancellationToken cancelled)
    {
        string header = ReadReply();
        if (header[0] != '$')
            throw ExceptionFor(_address, header[1..]);
        var body = new SnapshotBody(Input, header);
        using SnapshotSpool spool = SnapshotSpool.CreateIn(_spoolDirectory, snapshotsAtOnce, body.Next);
        var snapshot = new SourceInput(spool);
        int database = RdbSnapshot.Read(snapshot, $"the snapshot of {_address}", isFile: false, OnRecord, collectionSpool);
        // Once the spool reports its end, its thread no longer reads from the connection.
        return snapshot.Take((ulong)body.EofMark.Length).SequenceEqual(body.EofMark) && snapshot.Peek() < 0
            ? database
            : throw new IOException($"the snapshot of {_address} has the wrong length");

        void OnRecord(SourceRecord record)
        {
            cancelled.ThrowIfCancellationRequested();
            onRecord(record);
        }
    }

    /// <summary>
    /// Reports the offset that has been applied, less one byte unless the primary has asked for it. FAILOVER promotes
    /// the first replica that reports the whole stream, and would otherwise choose the import and block all writes.
    /// </summary>
    internal void Acknowledge(long offset, bool wasAsked)
    {
        long reported = wasAsked ? offset : Math.Max(0, offset - 1);
        if (Interlocked.Exchange(ref _acknowledged, reported) != reported)
            SendHeartbeat();
    }

    public void Dispose()
    {
        _heartbeat?.Dispose();
        _cancellation.Dispose();
        _stream.Dispose();
    }

    /// <summary>
    /// Authenticates and announces the replica's capabilities. Older servers reject unknown options, which is harmless.
    /// </summary>
    private void Handshake()
    {
        if (_access.AuthCommand is { } login && Call(login) is ['-', .. var error])
            throw ExceptionFor(_address, error);
        Call("REPLCONF", "capa", "eof", "capa", "psync2");
        Call("REPLCONF", "version", ValkeyVersion);
    }

    private string Call(params ReadOnlySpan<string> command)
    {
        Send(command);
        return ReadReply();
    }

    /// <summary>A primary sends empty lines while it prepares a snapshot.</summary>
    private string ReadReply()
    {
        while (true)
        {
            if (Input.ReadLine() is { IsEmpty: false } line)
                return Encoding.Latin1.GetString(line);
        }
    }

    private void Send(params ReadOnlySpan<string> command)
    {
        using var bytes = new ByteWriter();
        if (command.IsEmpty)
            bytes.WriteByte((byte)'\n');
        else
            bytes.Command(command);
        lock (_sending)
            _stream.Write(bytes.Written);
    }

    private void SendHeartbeat()
    {
        try
        {
            long offset = Interlocked.Read(ref _acknowledged);
            Send(offset < 0 ? [] : ["REPLCONF", "ACK", $"{offset}"]);
        }
        catch (Exception error) when (error is IOException or InvalidOperationException)
        {
            // The reader notices a lost connection, after it has applied what it received.
        }
    }
}
