using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Core.Replication;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Sessions;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Services.Migration;

/// <summary>Runs each MIGRATE and SYNC on a thread of its own, with an internal connection as the same user.</summary>
/// <param name="clients">The registry in which the internal connections are listed.</param>
/// <param name="open">Opens an internal connection.</param>
/// <param name="connect">Connects to another server, with a timeout in milliseconds.</param>
/// <param name="clusterMs">Returns the time that the nodes agree on.</param>
/// <param name="log">Receives the reason why a snapshot failed, which the protocol cannot carry.</param>
internal sealed partial class TransferRunner(
    ClientRegistry clients, ClientOpener open, Func<HostAndPort, int, ICommandChannel> connect, Func<long> clusterMs,
    ILogger log)
    : ITransferRunner
{
    private const int TransfersMax = 32, EndMarkLength = 40, UnsentBytesMax = 4 << 20;

    private readonly ConditionalWeakTable<Session, object?> _expectingSnapshot = [];
    private int _running;

    /// <summary>Records that the client wants only an RDB file from its next SYNC, and no replication stream.</summary>
    public void ExpectSnapshot(Session session) => _expectingSnapshot.AddOrUpdate(session, null);

    public string? Begin(Session session, MigrateOptions? migration, Action<byte[], Instant> answer)
    {
        if (migration is null && !_expectingSnapshot.Remove(session))
        {
            return "ERR Torc cannot stream changes to a Redis replica; to copy the data, use torc export, or "
                + "redis-cli --rdb from Redis 6.2 or later";
        }
        if (Interlocked.Increment(ref _running) > TransfersMax)
        {
            Interlocked.Decrement(ref _running);
            return $"BUSY {TransfersMax} calls of MIGRATE and SYNC are already running on this node; try again later";
        }
        // The session's pub/sub state holds the reference to its connection.
        var caller = new Caller((ClientConnection)session.Broker.Client!, session.Login.Identity, session.Keyspace);
        new Thread(() => Run(caller, migration, answer)) { IsBackground = true, Name = "transfer" }.UnsafeStart();
        return null;
    }

    private void Run(Caller caller, MigrateOptions? migration, Action<byte[], Instant> answer)
    {
        using var reply = new ByteWriter();
        try
        {
            var inner = new InnerConnection(open, clients, caller.Client.Address, localAddress: "", identity: null);
            using var cluster = new InnerChannel(inner, caller);
            cluster.LogIn();
            UnfinishedImport.RequireNone(cluster);
            if (migration is null)
                SendSnapshot(cluster, caller.Client, reply);
            else
                reply.SimpleString(Migrate(cluster, migration, caller.Database));
        }
        catch (Exception error) when (error is not InvariantException)
        {
            reply.Error(error is IOException
                ? $"IOERR the connection to the target failed, and no key was deleted here: {error.Message}"
                : $"ERR {error.Message}");
        }
        Interlocked.Decrement(ref _running);
        caller.Client.WithSession(_ => answer(reply.Written.ToArray(), HostClock.Now));
    }

    private string Migrate(ICommandChannel cluster, MigrateOptions options, int database)
    {
        var target = new HostAndPort(options.Host, options.Port);
        using var migration = new KeyMigration(
            options, database, cluster, () => connect(target, options.TimeoutMs), clusterMs);
        return migration.Run();
    }

    /// <summary>
    /// Streams an RDB file. Its length is unknown in advance, so a random marker ends it, as in Redis's diskless
    /// replication.
    /// </summary>
    private void SendSnapshot(ICommandChannel cluster, ClientConnection client, ByteWriter reply)
    {
        byte[] mark = Encoding.ASCII.GetBytes(RandomNumberGenerator.GetHexString(EndMarkLength));
        bool hasBegun = false;
        using var writer = new RdbWriter(Send, isForValkey: false);
        try
        {
            new Exporter(writer).WriteCluster(cluster, ClusterReader.Databases, static _ => { }, ReadLimits.ForNode);
            writer.Finish();
            reply.Write(mark);
        }
        catch (Exception error) when (hasBegun)
        {
            SnapshotFailed(log, client.Address, error.Message);
            client.End("its snapshot failed");
            throw;
        }

        void Send(ReadOnlyMemory<byte> bytes)
        {
            if (!hasBegun)
                client.WithSession(session => session.Output.Write([.. "$EOF:"u8, .. mark, .. "\r\n"u8]));
            hasBegun = true;
            for (int start = 0; start < bytes.Length; start += UnsentBytesMax)
            {
                while (client is { IsClosed: false, WaitingBytes: > UnsentBytesMax })
                    Thread.Sleep(InnerConnection.PollMs);
                ReadOnlyMemory<byte> piece = bytes.Slice(start, Math.Min(UnsentBytesMax, bytes.Length - start));
                client.WithSession(session => session.Output.Write(piece.Span));
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "the RDB snapshot for {Address} failed: {Reason}")]
    private static partial void SnapshotFailed(ILogger log, string address, string reason);

    private sealed record Caller(ClientConnection Client, Torc.Node.Clients.Access.Identity User, int Database);

    private sealed class InnerChannel(InnerConnection inner, Caller caller) : ICommandChannel
    {
        public RespValue[] Call(CommandBatch batch) => caller.Client.IsClosed
            ? throw new MigrationException("the client disconnected")
            : inner.Call(batch.Bytes, batch.Count, static () => false);

        public void Dispose() => inner.Client.End("its transfer ended");

        internal void LogIn()
        {
            bool isLoggedIn = false;
            inner.Client.WithSession(session =>
            {
                isLoggedIn = session.Login.TryServeCommandOf(caller.User);
                session.LibraryName = "transfer";
                session.ReadLevel = ConsistencyLevel.Quorum;
                session.WriteLevel = ConsistencyLevel.Quorum;
            });
            if (!isLoggedIn)
                throw new MigrationException("the user of this connection no longer exists");
        }
    }
}
