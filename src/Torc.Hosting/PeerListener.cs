using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Hosting.Clients;
using Torc.Hosting.Control;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Node;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;

namespace Torc.Hosting;

/// <summary>
/// Serves incoming and outgoing peer connections. After the handshake and authentication, it passes each frame to the
/// shards, control plane or broker that its messages address. The number of unauthenticated incoming connections is
/// limited, and any beyond the limit are closed immediately. A <i>guest</i> is a peer that is not a cluster member, and
/// may send only control messages.
/// </summary>
internal sealed class PeerListener(
    TorcNode node, PeerLinks links, ControlHost control, BrokerHost broker, ShardHost[] shards, LinkSecrets secrets,
    int unauthenticatedMax, ILogger log, CancellationToken stopping)
{
    private readonly RefusalLog _refusals = new();
    // Picks one connection when two nodes dial each other at the same time.
    private readonly CrossedLinks _crossed = new(peer => links.Of(peer) is not null);
    private int _unauthenticated;

    /// <summary>The memory limit of the process, which sizes the buffers of new links.</summary>
    internal Func<long> MemoryBytes { get; init; } = static () => long.MaxValue;

    internal CausalClock? Clock { get; init; } // The logical clock that links exchange for consistent backups.

    /// <summary>Serves a connection that a peer opened.</summary>
    internal async Task OnAccepted(ConnectionContext connection)
    {
        string reason = await Serve(connection, null, dialed: false);
        log.PeerConnectionEnded(connection.RemoteEndPoint?.ToString() ?? "", reason);
    }

    /// <summary>
    /// Serves a connection that this node opened. The expected node ID is null if any node may answer.
    /// </summary>
    internal Task<string> OnDialed(ConnectionContext connection, ushort? expected) => Serve(connection, expected, dialed: true);

    /// <summary>Serves a connection until it ends; returns why it did.</summary>
    /// <param name="connection">An open connection.</param>
    /// <param name="expected">
    /// The ID of the dialed node, or null if it is unknown or the connection is incoming.
    /// </param>
    /// <param name="dialed">Whether this node opened the connection.</param>
    private async Task<string> Serve(ConnectionContext connection, ushort? expected, bool dialed)
    {
        PeerGreeting greeting;
        bool isGuest;
        LinkHandshake? handshake = null;
        string address = dialed ? connection.RemoteEndPoint?.ToString() ?? "" : "";
        int incoming = dialed ? 0 : 1;
        ushort? opening = null; // The peer registered in _crossed until the link opens or fails.
        bool isOpen = false;
        try
        {
            if (Interlocked.Add(ref _unauthenticated, incoming) > unauthenticatedMax && incoming > 0)
                throw new PeerRefusedException("too many unauthenticated connections");
            UInt128 nonce = BitConverter.ToUInt128(RandomNumberGenerator.GetBytes(sizeof(ulong) * 2));
            LinkPolicy policy = node.Control.Policy;
            PeerGreeting own = node.CreateGreeting(policy, Environment.ProcessId, nonce);
            IReadOnlyList<ClusterSecret> known = secrets.For(address);
            handshake = new LinkHandshake(
                own, known.Count > 0 ? known[0] : null, expected, policy, dialsAnyone: dialed && expected is null)
            {
                AlsoAccepted = [.. known.Skip(1)]
            };
            if (expected is { } peer && !_crossed.TryGreet(own.Node, peer))
                return "the peer opened a connection at the same time";
            opening = expected;
            greeting = await PeerHandshake.Greet(connection.Transport, handshake, dialed ? null : MayAnswer, stopping);
            if (IsRedundant(own, greeting))
                return "this joining node already has a connection to that member";
            isOpen = true;
            isGuest = handshake.IsGuest;
            if (!isGuest)
                RecordEndpoints(greeting);
        }
        catch (PeerRefusedException refused)
        {
            // The peer may have a different cluster secret, so try the next one before logging a refusal.
            if (handshake is { IsSecretInDoubt: true } && secrets.TryNext(address))
                return refused.Message;
            if (handshake is not { IsJoinInProgress: true })
                LogRefusal(connection, dialed, refused.Message);
            if (handshake is { OwnLogRolledBack: true })
                control.OnLogRolledBack(refused.Message);
            if (handshake is { IsReplaced: true }) // Another process runs with a copy of this node's data directory.
                control.OnReplaced(refused.Message);
            return refused.Message;
        }
        catch (Exception error) when (error is IOException or OperationCanceledException or InvalidOperationException or ConnectionAbortedException)
        {
            return error is OperationCanceledException ? "the handshake timed out" : error.Message;
        }
        finally
        {
            Interlocked.Add(ref _unauthenticated, -incoming);
            if (!isOpen && opening is { } failed)
                _crossed.End(failed, dialed);
        }
        using var link = new PeerLink(greeting, connection.Transport, isGuest, MemoryBytes())
        {
            Clock = isGuest ? null : Clock,
        };
        Task<string> serving = links.Serve(link, OnFrame); // Registers the link before it returns.
        if (opening is { } opened)
            _crossed.End(opened, dialed);
        string reason = await serving;
        connection.Abort(new ConnectionAbortedException(reason));
        return reason;

        bool MayAnswer(PeerGreeting peer, bool isLast) // isLast: the answer completes the handshake.
        {
            if (handshake!.IsGuest)
                return true;
            if (!_crossed.TryAnswer(node.View.Self, peer.Node, isLast, () => IsGreetingStale(peer)))
                return false;
            if (isLast)
                opening = peer.Node;
            return true;
        }
    }

    private void RecordEndpoints(PeerGreeting peer)
    {
        node.ClusterPorts.Set(peer.Node, peer.ClusterPort);
        node.SentinelPeers[peer.Node] = peer.Sentinel;
    }

    /// <summary>
    /// Whether this node is waiting to join and already has a link to the member. It keeps that link, because the
    /// member lists it as a candidate only while the link is open.
    /// </summary>
    private bool IsRedundant(PeerGreeting own, PeerGreeting peer) =>
        own.Node == NodeInfo.NoId && peer.Node != NodeInfo.NoId && links.Of(peer.Node) is not null;

    /// <summary>
    /// Whether a greeting may predate the link that is already open. With links on demand, both sides often dial at
    /// once, and send frames on the first link that opens.
    /// </summary>
    private bool IsGreetingStale(PeerGreeting peer) =>
        node.View.UsesLinksOnDemand && links.Of(peer.Node)?.MayBeNewerThan(peer, HostClock.MonotonicMicros) == true;

    /// <summary>
    /// Logs a refused handshake. Incoming connections share one rate limit per reason, so that unauthenticated hosts
    /// cannot flood the log.
    /// </summary>
    private void LogRefusal(ConnectionContext connection, bool dialed, string reason)
    {
        string address = connection.RemoteEndPoint?.ToString() ?? "unknown";
        if (_refusals.ShouldLog(dialed ? $"{address} {reason}" : reason, HostClock.MonotonicMicros))
            log.PeerRefused(reason, address);
    }

    /// <summary>Delivers the frames that a shard has sent to its own node, and drops any others.</summary>
    internal void OnLoopback(ushort to, ReadOnlySpan<byte> frames)
    {
        while (to == node.View.Self && !frames.IsEmpty && PeerFrame.TryReadHeader(frames, out int length, out _))
        {
            var messages = new ByteWriter(length);
            messages.Write(frames.Slice(PeerFrame.HeaderBytes, length));
            frames = frames[(PeerFrame.HeaderBytes + length)..];
            OnFrame(null, messages);
        }
    }

    private void OnFrame(PeerLink? link, ByteWriter messages)
    {
        Span<bool> addressed = stackalloc bool[shards.Length];
        bool toControl = false, toBroker = false, waitsForNextRound = false;
        int addressees = 0, count = 0;
        var reader = new PeerMessageReader(messages.Written);
        while (reader.TryRead(out PeerMessage message))
        {
            count++;
            // Background work waits for the event loop's next iteration (round), after the current output has been
            // sent.
            waitsForNextRound |= message.Kind is PeerMessageKind.Wake or PeerMessageKind.BackgroundReply;
            ref bool seen = ref toControl;
            if (message.Partition != PeerFrame.ControlPartition && link is { IsGuest: true })
                continue;
            if (message.Partition == PeerFrame.BrokerPartition)
                seen = ref toBroker;
            else if (PeerFrame.IsForShard(message.Partition))
                seen = ref addressed[node.ShardOf(message.Partition)];
            addressees += seen ? 0 : 1;
            seen = true;
        }
        if (reader.Failed)
            link?.End("received a malformed frame");
        ushort from = link?.Node ?? node.View.Self;
        if (reader.Failed || addressees == 0)
        {
            new ReceivedFrame(link, from, messages, count, 1).Release();
            return;
        }
        var frame = new ReceivedFrame(link, from, messages, count, addressees);
        if (toControl)
            control.OnFrame(frame);
        if (toBroker)
            broker.OnFrame(frame);
        for (int shard = 0; shard < shards.Length; shard++)
        {
            if (addressed[shard])
                shards[shard].OnFrame(frame, waitsForNextRound);
        }
    }
}
