using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Hosting;
using Torc.Hosting.Clients;
using Torc.Hosting.Control;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Platform.Disks;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Hosting.Peers;
using Torc.Tests.Node;

namespace Torc.Tests.Hosting;

/// <summary>
/// A single-shard node with real threads and a real disk. Clients connect through in-memory pipes instead of sockets.
/// </summary>
internal sealed class HostedShard : IDisposable, IFatalErrorHandler
{
    public const int SegmentBytes = 8 << 20;

    private static readonly TimeSpan FormationTimeout = TimeSpan.FromSeconds(10);
    private readonly TemporaryDirectory _directory = new();
    private readonly LocalDisk _disk;
    private readonly ColdReaders _coldReaders; // threads that read records from disk
    private readonly MemoryBrake _brake = new(static () => 0); // backpressure on memory use, which is reported as 0
    private readonly TorcNode _node;
    private readonly EventLoop? _loop;
    private readonly BrokerHost _broker;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="durability">When the log is synced to disk.</param>
    /// <param name="starts">
    /// If false, the shard starts no threads, serves no clients and reserves no segments, so a test can fill its log
    /// completely.
    /// </param>
    /// <param name="onLoop">
    /// If true, an event loop runs the shard. Otherwise, the thread that submits work runs it.
    /// </param>
    /// <param name="residentBytesMax">The most memory that log records may occupy.</param>
    public HostedShard(
        Durability durability = Durability.Always, bool starts = true, bool onLoop = false,
        long residentBytesMax = 1L << 30)
    {
        _disk = LocalDisk.OpenDirectory(_directory.Path);
        Disk = new FailingDisk(_disk);
        _coldReaders = new ColdReaders(this, _brake);
        Budget = new ClientBudget(_brake);
        var self = new NodeInfo(0, "n:1", "n", 1, 1, "dc", "rack", 1, 5);
        var settings = new FormationSettings(
            ["n:1"], 16, 1,
            [.. Enumerable.Range(0, 16).Select(static id =>
                new KeyspaceSettings((byte)id, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum))]);
        _node = new TorcNode(
            new NodeIdentity(self, 1, null, 1), settings, new NodeOptions(), RespLimits.Default, new TestHost(),
            CommandFamilies.CreateTable());
        var storage = new StorageOptions
        {
            SegmentBytes = SegmentBytes,
            Durability = durability,
            ResidentBytesMax = residentBytesMax
        };
        if (!starts)
            storage = storage with { ReservedSegments = 0 };
        ShardStore.Open(Disk, storage, HostClock.Now, out ShardStore? store, out RecoveryReport report)
            .ShouldBe(OpenOutcome.Opened);
        var parts = new HostParts(
            _node, Clients, new PeerLinks(static _ => { }, static _ => { }), new EventSink(NullLogger.Instance),
            new OutboxPool(), this);
        _loop = onLoop ? new EventLoop(0, () => HostClock.Now, RingQueue.InputBuffers, Fail) : null;
        _loop?.Start();
        _broker = new BrokerHost(parts, _loop);
        Host = new ShardHost(_node.OpenShard(0, store!, report, Disk, storage), Disk, storage, parts, _coldReaders, _loop);
        Host.FlushStartupRecords();
        if (!starts)
            return;
        Host.Start();
        var control = new ControlHost(parts, NullLogger.Instance, static _ => { }, static _ => { });
        parts.Links.Loopback = new PeerListener(
            _node, parts.Links, control, _broker, [Host], new LinkSecrets(static () => []), unauthenticatedMax: 0,
            NullLogger.Instance, CancellationToken.None).OnLoopback;
        control.Start([Host]);
        SpinWait.SpinUntil(() => _node.MapEpochInShards > 0, FormationTimeout).ShouldBeTrue();
    }

    public FailingDisk Disk { get; }

    public ShardHost Host { get; }

    public EventLoop Loop => _loop.ShouldNotBeNull();

    public ClientBudget Budget { get; }

    public ClientRegistry Clients { get; } = new();

    /// <summary>Completes with the node's first fatal error.</summary>
    public Task<Exception> Failed => _failed.Task;

    /// <summary>
    /// Connects a client. Returns the client's end of the pipe, the task that serves it, and the server-side
    /// connection.
    /// </summary>
    /// <param name="outputBytesMax">The limit on the client's unread replies.</param>
    /// <param name="cancelsFirstRead">
    /// Cancels the connection's first read, to simulate a race at startup. While a node loads its data, a temporary
    /// handler answers LOADING, and the cancellation that should stop that handler can arrive after it has returned.
    /// </param>
    public (IDuplexPipe End, Task Served, ClientConnection Connection) Connect(
        long outputBytesMax = 1 << 20, bool cancelsFirstRead = false)
    {
        (IDuplexPipe end, ClientConnection client) = Accept(outputBytesMax, cancelsFirstRead);
        return (end, Task.Run(client.Run), client);
    }

    /// <summary>Like <see cref="Connect"/>, but the caller runs the connection.</summary>
    public (IDuplexPipe End, ClientConnection Connection) Accept(long outputBytesMax = 1 << 20, bool cancelsFirstRead = false)
    {
        var pipes = new PipePair();
        if (cancelsFirstRead)
            pipes.Right.Input.CancelPendingRead();
        var context = new DefaultConnectionContext("test", pipes.Right, pipes.Left);
        var client = new ClientConnection(
            context, _node.OpenSession(Clients.NextId(), "test", "test"), [Host], _broker,
            new OutputLimits { ReplyBytes = outputBytesMax }, Budget);
        Clients.Add(client);
        return (pipes.Left, client);
    }

    public void Fail(Exception error) => _failed.TrySetResult(error);

    public void Dispose()
    {
        Disk.ReleaseWrites();
        _loop?.Dispose();
        Host.Dispose();
        _coldReaders.Dispose();
        _disk.Dispose();
        _directory.Dispose();
    }
}
