using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node;

/// <summary>
/// The settings that a <see cref="TorcNode"/> reads, as an immutable snapshot that <see cref="TorcNode.Configure"/>
/// replaces. The simulator randomizes them.
/// </summary>
public sealed record NodeOptions
{
    /// <summary>A quorum read or write that has not met its level by then is answered TIMEOUT.</summary>
    public int OperationTimeoutMs { get; init; } = 2_000;

    /// <summary>A forwarder waits this much longer than the coordinator, so that the coordinator's answer arrives.</summary>
    public int ForwardTimeoutMs { get; init; } = 2_500;

    /// <summary>A read whose asked replicas have not answered by then asks another.</summary>
    public int SpeculativeReadMs { get; init; } = 50;

    /// <summary>One copy of a write crosses to each other data centre, and a replica there passes it on.</summary>
    public bool RelaysWrites { get; init; } = true;

    /// <summary>A replica that has not answered so long after a relay was to pass a write on, beyond two round trips to the relay, is sent it directly.</summary>
    public int RelayTimeoutMs { get; init; } = 200;

    /// <summary>Covered writes are delayed while so many of this node's keys wait for one stream of a feed.</summary>
    public int FeedBacklogKeysMax { get; init; } = 8_192;

    /// <summary>A change on top of this node's last write of a key sends what differs, when the row has so many bytes.</summary>
    public int EditedRowBytesMin { get; init; } = 512;

    /// <summary>
    /// The most bytes of key and row that a one-round command sends; 0 turns such commands off. Longer rows are cheaper
    /// at their usual coordinator, which sends only the difference.
    /// </summary>
    public int OneRoundBytesMax { get; init; } = 2_048;

    /// <summary>A large row of so many bytes is stored in parts; one of half a record always is.</summary>
    public int ChunkedRowBytesMin { get; init; } = 4 << 20;

    /// <summary>Of such a part, about.</summary>
    public int ChunkBytes { get; init; } = 64 << 10;

    public Replication.Paging.PagingOptions Paging { get; init; } = new();

    /// <summary>A superseded write is stamped again this many times; a hot key fought over by skewed clocks needs a few.</summary>
    public int RestampsMax { get; init; } = 8;

    /// <summary>A refused request is offered to this many coordinators.</summary>
    public int ForwardsMax { get; init; } = 3;

    /// <summary>Operations in progress in one shard, not counting holds. Further requests get BUSY.</summary>
    public int OperationsMax { get; init; } = 65_536;

    /// <summary>The most commands in flight that all pipelining connections share; 0 means no limit.</summary>
    public int PipelinedCommandsMax { get; init; } = 8_192;

    /// <summary>Requests waiting behind one key in one shard; beyond it requests are refused with BUSY.</summary>
    public int WaitersPerKeyMax { get; init; } = 16_384;

    /// <summary>Bytes of replies that become ready in one turn of a shard, and of one command's reply that is made of many; beyond it an error takes their place. What a turn gathers has to stay well below 2 GiB.</summary>
    public int ReplyBytesMax { get; init; } = 256 << 20;

    /// <summary>Messages of peers that wait for the disk in one shard; beyond it they are refused.</summary>
    public int ParkedMessagesMax { get; init; } = 16_384;

    /// <summary>Partitions of one shard that catch up with their peers at once.</summary>
    public int ExchangesMax { get; init; } = 4;

    /// <summary>Rows asked for in one range of an exchange.</summary>
    public int ExchangeRowsPerRange { get; init; } = 256;

    /// <summary>Rows that one exchange fetches from its peer in a tick: what bounds the rate of repair.</summary>
    public int ExchangeRowsPerTickMax { get; init; } = 1_024;

    /// <summary>Bytes of rows that this node pulls from others in a second, for repairs and for copies, divided evenly among its shards.</summary>
    public long RepairBytesPerSecondMax { get; init; } = 64L << 20;

    /// <summary>A shard begins to compare one partition with one other replica this often, as long as it lives; see AntiEntropy.</summary>
    public int RepairIntervalMs { get; init; } = 100;

    /// <summary>Deletes older than this are forgotten once every replica has them; 0: never. How old is no matter of safety: it keeps floors away from writes under way.</summary>
    public long TombstoneAgeMs { get; init; } = 3_600_000;

    /// <summary>How long a member must be down before self-healing may give it up. 0 turns self-healing off.</summary>
    public long SelfHealAfterMs { get; init; }

    /// <summary>Whether a member whose rack differs from the one in the cluster map proposes to move.</summary>
    public bool MovesOnRackChange { get; init; }

    /// <summary>Which keys go when a shard's memory is full.</summary>
    public EvictionPolicy Eviction { get; init; } = EvictionPolicy.None;

    /// <summary>What the whole process may take, as INFO tells it; 0: no limit. The host gives each shard its part (<see cref="Torc.Node.Replication.Eviction.ShardEviction.BytesMax"/>).</summary>
    public long ProcessBytesMax { get; init; }

    /// <summary>The same for a limit that counts only the shards' data. At most one of the two is set.</summary>
    public long DataBytesMax { get; init; }

    /// <summary>The value of <c>maxmemory</c>, whatever it counts.</summary>
    public long MaxMemoryBytes => Math.Max(ProcessBytesMax, DataBytesMax);

    public HotKeyOptions HotKeys { get; init; } = new();

    /// <summary>Applies to the commands of this node's clients, on whichever node they run.</summary>
    public Dialect Dialect { get; init; } = Dialect.Redis;

    /// <summary>What HELLO and INFO report to clients; empty for none.</summary>
    public string AvailabilityZone { get; init; } = "";

    /// <summary>INFO reports <c>cluster_enabled:1</c> to standalone clients too.</summary>
    public bool ReportsClusterEnabled { get; init; } = true;

    /// <summary>The options of the command families; null for their defaults.</summary>
    public IFamilyOptions? Families { get; init; }

    /// <summary>A map-reduce that has not ended by then is answered TIMEOUT.</summary>
    public int MapReduceTimeoutMs { get; init; } = 300_000;

    /// <summary>What the script of a map-reduce may hold: on each shard, and on the node that was asked.</summary>
    public long MapReduceMemoryBytesMax { get; init; } = 128 << 20;

    /// <summary>An attempt to raise a garbage floor that has not succeeded by then is given up; another follows.</summary>
    public int WatermarkTimeoutMs { get; init; } = 60_000;

    /// <summary>An exchange that hears nothing for this long asks again.</summary>
    public int ExchangeTimeoutMs { get; init; } = 3_000;

    /// <summary>Records looked at for expiry in one tick of a shard.</summary>
    public int ExpiryRecordsPerTickMax { get; init; } = 512;

    /// <summary>Expired rows being deleted at once by one shard.</summary>
    public int ExpiriesOutstandingMax { get; init; } = 64;

    /// <summary>Bytes of hints that this node keeps for one replica that is down, divided evenly among its shards; beyond it hints are refused.</summary>
    public long HintBytesPerTargetMax { get; init; } = 1L << 30;

    /// <summary>A replica that is down for longer gets no new hints: an exchange brings it back. Hints that were taken stay.</summary>
    public long HintLifetimeMs { get; init; } = 3 * 3_600_000;

    /// <summary>Hints under way to their owners at once, per shard.</summary>
    public int HintReplaysMax { get; init; } = 64;

    /// <summary>Bytes of hints that one shard sends to their owners in one tick, a row more at most.</summary>
    public int HintReplayBytesPerTickMax { get; init; } = 256 * 1024;

    /// <summary>Hints that could not be delivered are tried again after this.</summary>
    public int HintRetryMs { get; init; } = 1_000;

    /// <summary>A fallback that refused a hint is not asked to keep another for the same target for this long.</summary>
    public int HintRefusalMs { get; init; } = 1_000;

    /// <summary>Every stamp and every level that was met is told as an event: for checkers. Two events for each write would cost a server time for nothing.</summary>
    public bool TracesPromises { get; init; }

    /// <summary>How often the host calls a shard's tick.</summary>
    public int TickIntervalMs { get; init; } = 20;

    public int HeartbeatIntervalMs { get; init; } = 500;

    /// <summary>A peer whose heartbeats were steady takes no requests after a silence of this long; a broken link is known at once.</summary>
    public int PeerSilenceMs { get; init; } = 3_000;

    /// <summary>Requests avoid a peer that has not answered a ping within this time plus two round trips.</summary>
    public int PeerStallMs { get; init; } = 100;

    /// <summary>A command that took so many microseconds from its arrival to its reply is kept in the slow log; negative: none is.</summary>
    public long SlowLogFromMicros { get; init; } = 10_000;

    public int SlowLogLengthMax { get; init; } = 128;

    /// <summary>COMMANDLOG records commands whose arguments have at least this size. Negative disables it.</summary>
    public long LargeRequestFromBytes { get; init; } = -1;

    public int LargeRequestLogLengthMax { get; init; } = 128;

    /// <summary>COMMANDLOG records commands whose reply has at least this size. Negative disables it.</summary>
    public long LargeReplyFromBytes { get; init; } = -1;

    public int LargeReplyLogLengthMax { get; init; } = 128;

    /// <summary>What took so many milliseconds is kept by the latency monitor; 0: nothing is.</summary>
    public long LatencyMonitorFromMs { get; init; }

    /// <summary>What subscribers are told of changes of keys.</summary>
    public KeyEventKinds KeyEvents { get; init; }

    public DebugAccess DebugAccess { get; init; }

    /// <summary>Keys that clients have read and are told of when they change; beyond, some are told to have changed. 0: as many as they read.</summary>
    public int TrackedKeysMax { get; init; } = 1_000_000;

    /// <summary>Time between two rounds of gossip.</summary>
    public int GossipIntervalMs { get; init; } = 1_000;

    /// <summary>How long a suspected peer has to answer a probe, direct or through others, before it counts as down.</summary>
    public int ProbeTimeoutMs { get; init; } = 500;

    /// <summary>Nodes that are asked to probe a suspect too.</summary>
    public int IndirectProbes { get; init; } = 3;

    /// <summary>Partitions that one node takes over at a time while the cluster changes.</summary>
    public int MovesPerNodeMax { get; init; } = 4;

    /// <summary>With more peers, temporary links take turns at heartbeats, as do all links of a full mesh.</summary>
    public int HeartbeatPeersMax { get; init; } = 16;

    /// <summary>A cluster with more nodes opens its links on demand. It must be the same on all nodes.</summary>
    public int FullMeshNodesMax { get; init; } = 17;

    /// <summary>An on-demand link is closed when neither side has needed it for this long.</summary>
    public int LinkIdleMs { get; init; } = 60_000;

    /// <summary>A node whose clock is further than this from the median of its peers' does not stamp client writes.</summary>
    public int ClockSkewMsMax { get; init; } = 5_000;

    /// <summary>From the start of a change on, after so long no run of it goes on anywhere, by any trusted clock.</summary>
    internal long UpdateLifetimeMs => 2L * (OperationTimeoutMs + ForwardTimeoutMs) + PeerSilenceMs + ClockSkewMsMax;

    /// <summary>How long after a partition has moved a request waits for missing replicas instead of failing.</summary>
    internal int MoveSettlingMs => OperationTimeoutMs / 4;

    /// <summary>Those that say who is up.</summary>
    internal PeerHealthTunables Health => new()
    {
        HeartbeatIntervalMs = HeartbeatIntervalMs,
        DownAfterMs = PeerSilenceMs,
        GossipIntervalMs = GossipIntervalMs,
        ProbeTimeoutMs = ProbeTimeoutMs,
        IndirectProbes = IndirectProbes,
    };

    /// <summary>A peer has as long to open or close an on-demand link as it may be silent on an open one.</summary>
    internal long LinkTimeoutMicros => PeerSilenceMs * Instant.MicrosPerMs;

    internal bool UsesLinksOnDemand(byte level, int nodes) =>
        level >= ClusterLevel.LinksOnDemand && nodes > FullMeshNodesMax;
}
