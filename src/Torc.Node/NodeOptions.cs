using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node;

/// <summary>
/// The settings that a <see cref="TorcNode"/> reads, as an immutable snapshot that <see cref="TorcNode.Configure"/>
/// replaces. The simulator randomizes them.
/// </summary>
public sealed record NodeOptions
{
    /// <summary>A read or write that has not met its consistency level within this time fails with TIMEOUT.</summary>
    public int OperationTimeoutMs { get; init; } = 2_000;

    /// <summary>
    /// How long a client's read-only command waits for replicas, if that is less than the other timeouts. It applies
    /// on the client's node, and no rule of a protocol derives from it.
    /// </summary>
    public int? ReadTimeoutMs { get; init; }

    /// <summary>
    /// The timeout of a forwarded request. It exceeds the coordinator's timeout, so that the coordinator's reply can
    /// still arrive.
    /// </summary>
    public int ForwardTimeoutMs { get; init; } = 2_500;

    /// <summary>The age below which a request cannot have timed out, with a margin for clock skew.</summary>
    internal int RecentRequestMs => ForwardTimeoutMs / 4;

    /// <summary>A read asks an additional replica if the first ones have not answered within this time.</summary>
    public int SpeculativeReadMs { get; init; } = 50;

    /// <summary>
    /// Whether a write is sent only once to each other data center, where a replica relays it to the rest.
    /// </summary>
    public bool RelaysWrites { get; init; } = true;

    /// <summary>
    /// If a replica has not acknowledged a relayed write within this time plus two round trips to the relay, the write
    /// is sent to it directly.
    /// </summary>
    public int RelayTimeoutMs { get; init; } = 200;

    /// <summary>
    /// Writes that a change feed captures are delayed while this many of the node's keys have undelivered entries for
    /// one of the feed's streams.
    /// </summary>
    public int FeedBacklogKeysMax { get; init; } = 8_192;

    /// <summary>
    /// The row size from which an update replicates only the difference, provided that this node was the key's last
    /// writer.
    /// </summary>
    public int EditedRowBytesMin { get; init; } = 512;

    /// <summary>
    /// The maximum size of key and row for a read-modify-write that commits in a single round trip; 0 turns that
    /// protocol off. For a longer row, it is cheaper to forward the command to the key's usual coordinator, which
    /// replicates only the difference.
    /// </summary>
    public int OneRoundBytesMax { get; init; } = 2_048;

    /// <summary>The number of replaced plain writes that a shard remembers, in about 8 bytes each.</summary>
    public int ReplacedWritesMax { get; init; } = 1 << 19;

    /// <summary>
    /// The size from which a row is split into chunks. A row of half the maximum record size is always split.
    /// </summary>
    public int ChunkedRowBytesMin { get; init; } = 4 << 20;

    /// <summary>The approximate size of a chunk.</summary>
    public int ChunkBytes { get; init; } = 64 << 10;

    public Replication.Paging.PagingOptions Paging { get; init; } = new(); // for large collections stored as page trees

    /// <summary>
    /// How often a write that loses to a newer version is retried with a new timestamp. A hot key that is written by
    /// nodes with skewed clocks needs several retries.
    /// </summary>
    public int RestampsMax { get; init; } = 8;

    /// <summary>A refused request is offered to this many coordinators.</summary>
    public int ForwardsMax { get; init; } = 3;

    /// <summary>
    /// The limit on operations in progress in one shard, not counting the holds (advisory key locks) of transactions.
    /// Further requests get BUSY.
    /// </summary>
    public int OperationsMax { get; init; } = 65_536;

    /// <summary>The most commands in flight that all pipelining connections share; 0 means no limit.</summary>
    public int PipelinedCommandsMax { get; init; } = 8_192;

    /// <summary>Requests waiting behind one key in one shard; beyond it requests are refused with BUSY.</summary>
    public int WaitersPerKeyMax { get; init; } = 16_384;

    /// <summary>
    /// The limit on the replies that a shard produces for one batch of inputs, and on a reply that is assembled from
    /// many requests. Excess replies become errors, because the output buffer must stay well below 2 GiB.
    /// </summary>
    public int ReplyBytesMax { get; init; } = 256 << 20;

    /// <summary>
    /// A longer reply from one large value is streamed to the client, instead of being built at once.
    /// </summary>
    public int StreamedReplyBytesMin { get; init; } = 1 << 20;

    /// <summary>The approximate size of the pieces of a streamed reply, each of which takes one turn.</summary>
    internal int ReplyPieceBytes => StreamedReplyBytesMin / 4;

    /// <summary>Messages of peers that wait for the disk in one shard; beyond it they are refused.</summary>
    public int ParkedMessagesMax { get; init; } = 16_384;

    /// <summary>Partitions of one shard that catch up with their peers at once.</summary>
    public int ExchangesMax { get; init; } = 4;

    /// <summary>The rows requested per hash range in an exchange (an anti-entropy session with one peer).</summary>
    public int ExchangeRowsPerRange { get; init; } = 256;

    /// <summary>
    /// The most rows that one exchange fetches from its peer per tick, which limits the rate of repair.
    /// </summary>
    public int ExchangeRowsPerTickMax { get; init; } = 1_024;

    /// <summary>
    /// The bytes per second that this node may pull from its peers for repairs and new replicas, divided evenly among
    /// its shards.
    /// </summary>
    public long RepairBytesPerSecondMax { get; init; } = 64L << 20;

    /// <summary>How often a shard looks for commit records that it can delete. A deletion takes two sweeps.</summary>
    public int CommitRecordSweepMs { get; init; } = 60_000;

    /// <summary>How often a shard takes a step of anti-entropy, such as a comparison of one partition.</summary>
    public int RepairIntervalMs { get; init; } = 100;

    /// <summary>
    /// How long a few tombstones wait for more to share an agreement on a GC watermark (the timestamp up to which they
    /// are collected). 0 turns collection off. Safety does not depend on it.
    /// </summary>
    public long TombstoneAgeMs { get; init; } = 600_000;

    /// <summary>The tombstones that make a partition due, in a cluster of three nodes and 1,024 partitions.</summary>
    public int TombstonesPerRound { get; init; } = 256;

    /// <summary>The most tombstones that a shard lists in memory. A scan finds the others later.</summary>
    public int ListedTombstonesMax { get; init; } = 2 << 20;

    public AbsentNodePolicy AbsentNodes { get; init; }

    /// <summary>How long tombstone collection waits at least for a node that is down or catching up.</summary>
    public int AbsenceMs { get; init; } = 30_000;

    /// <summary>Collection waits for absent nodes while a shard's tombstones take less than this.</summary>
    public long LeaveOutBytesMin { get; init; } = 32 << 20;

    /// <summary>
    /// How long a member must be down before self-healing may treat it as lost. 0 turns self-healing off.
    /// </summary>
    public long SelfHealAfterMs { get; init; }

    /// <summary>Whether a member whose rack differs from the one in the cluster map proposes to move.</summary>
    public bool MovesOnRackChange { get; init; }

    /// <summary>Selects the keys to evict when a shard's memory is full.</summary>
    public EvictionPolicy Eviction { get; init; } = EvictionPolicy.None;

    /// <summary>
    /// The memory limit of the whole process, as INFO reports it; 0 means no limit. The host gives each shard its share
    /// (<see cref="Torc.Node.Replication.Eviction.ShardEviction.BytesMax"/>).
    /// </summary>
    public long ProcessBytesMax { get; init; }

    /// <summary>
    /// A memory limit that counts only the shards' data. It cannot be combined with <see cref="ProcessBytesMax"/>.
    /// </summary>
    public long DataBytesMax { get; init; }

    /// <summary>The value of <c>maxmemory</c>, which is whichever of the two limits is set.</summary>
    public long MaxMemoryBytes => Math.Max(ProcessBytesMax, DataBytesMax);

    public HotKeyOptions HotKeys { get; init; } = new();

    public LocalReadOptions LocalReads { get; init; } = new();

    /// <summary>
    /// Whether this node's clients get the behavior of Redis or of Valkey, on whichever node their commands run.
    /// </summary>
    public Dialect Dialect { get; init; } = Dialect.Redis;

    /// <summary>The availability zone that HELLO and INFO report; empty for none.</summary>
    public string AvailabilityZone { get; init; } = "";

    /// <summary>The ordinary port also reports <c>cluster_enabled:1</c> and answers CLUSTER.</summary>
    public bool ReportsClusterEnabled { get; init; } = true;

    /// <summary>The options of the command families (groups of related commands), or null for their defaults.</summary>
    public IFamilyOptions? Families { get; init; }

    /// <summary>A map-reduce query that has not finished within this time fails with TIMEOUT.</summary>
    public int MapReduceTimeoutMs { get; init; } = 300_000;

    /// <summary>
    /// The memory limit of a map-reduce script, on each shard and on the node that received the query.
    /// </summary>
    public long MapReduceMemoryBytesMax { get; init; } = 128 << 20;

    /// <summary>An attempt to raise a GC watermark is abandoned after this time, and retried later.</summary>
    public int WatermarkTimeoutMs { get; init; } = 60_000;

    /// <summary>An anti-entropy exchange repeats its request if it gets no reply within this time.</summary>
    public int ExchangeTimeoutMs { get; init; } = 3_000;

    /// <summary>The most expired keys that a shard examines per tick, besides those that writes pay for.</summary>
    public int ExpiryRecordsPerTickMax { get; init; } = 2_048;

    /// <summary>The most expired keys that a shard deletes through a quorum at once, in one data center.</summary>
    public int ExpiriesOutstandingMax { get; init; } = 128;

    /// <summary>
    /// The bytes of hints (writes to deliver later) that this node keeps for one replica that is down, divided evenly
    /// among its shards. Further hints are refused.
    /// </summary>
    public long HintBytesPerTargetMax { get; init; } = 1L << 30;

    /// <summary>
    /// A replica that is down for longer than this gets no new hints, and relies on anti-entropy instead. Existing
    /// hints are kept.
    /// </summary>
    public long HintLifetimeMs { get; init; } = 3 * 3_600_000;

    /// <summary>How long a lost write of an active-active database stays listed, with its value.</summary>
    public long ConflictRetentionMs { get; init; } = 7 * 24 * 3_600_000;

    /// <summary>The most hints that one shard has in flight to their replicas.</summary>
    public int HintReplaysMax { get; init; } = 64;

    /// <summary>The bytes of hints that one shard replays per tick. The last row may exceed the limit.</summary>
    public int HintReplayBytesPerTickMax { get; init; } = 256 * 1024;

    /// <summary>Hints that could not be delivered are tried again after this.</summary>
    public int HintRetryMs { get; init; } = 1_000;

    /// <summary>
    /// A node that refused to store a hint is not asked to store another for the same target for this long.
    /// </summary>
    public int HintRefusalMs { get; init; } = 1_000;

    /// <summary>
    /// Whether every assigned timestamp and every met consistency level is reported as an event, for the simulator's
    /// checkers. A server leaves it off, because two events per write would waste time.
    /// </summary>
    public bool TracesWrites { get; init; }

    /// <summary>How often the host calls a shard's tick.</summary>
    public int TickIntervalMs { get; init; } = 20;

    public int HeartbeatIntervalMs { get; init; } = 500;

    /// <summary>
    /// A peer whose heartbeats were steady counts as down after being silent for this long. A broken link is detected
    /// at once.
    /// </summary>
    public int PeerSilenceMs { get; init; } = 3_000;

    /// <summary>Requests avoid a peer that has not answered a ping within this time plus two round trips.</summary>
    public int PeerStallMs { get; init; } = 100;

    /// <summary>
    /// The slow log records commands that take at least this long from arrival to reply. Negative disables it.
    /// </summary>
    public long SlowLogFromMicros { get; init; } = 10_000;

    public int SlowLogLengthMax { get; init; } = 128;

    /// <summary>COMMANDLOG records commands whose arguments have at least this size. Negative disables it.</summary>
    public long LargeRequestFromBytes { get; init; } = -1;

    public int LargeRequestLogLengthMax { get; init; } = 128;

    /// <summary>COMMANDLOG records commands whose reply has at least this size. Negative disables it.</summary>
    public long LargeReplyFromBytes { get; init; } = -1;

    public int LargeReplyLogLengthMax { get; init; } = 128;

    /// <summary>The latency monitor records events that take at least this long. 0 disables it.</summary>
    public long LatencyMonitorFromMs { get; init; }

    /// <summary>The kinds of keyspace notification that are enabled.</summary>
    public KeyEventKinds KeyEvents { get; init; }

    public DebugAccess DebugAccess { get; init; }

    /// <summary>
    /// The most keys that CLIENT TRACKING remembers. Beyond it, some keys are invalidated to make room. 0 means no
    /// limit.
    /// </summary>
    public int TrackedKeysMax { get; init; } = 1_000_000;

    /// <summary>Time between two rounds of gossip.</summary>
    public int GossipIntervalMs { get; init; } = 1_000;

    /// <summary>How long a suspected peer has to answer a probe, direct or through others, before it counts as down.</summary>
    public int ProbeTimeoutMs { get; init; } = 500;

    /// <summary>Nodes that are asked to probe a suspect too.</summary>
    public int IndirectProbes { get; init; } = 3;

    /// <summary>Partitions that one node takes over at a time while the cluster changes.</summary>
    public int MovesPerNodeMax { get; init; } = 4;

    /// <summary>
    /// With more peers than this, each round of heartbeats goes to only some of them, in rotation. If links open on
    /// demand, only the temporary links rotate.
    /// </summary>
    public int HeartbeatPeersMax { get; init; } = 16;

    /// <summary>A cluster with more nodes opens its links on demand. It must be the same on all nodes.</summary>
    public int FullMeshNodesMax { get; init; } = 17;

    /// <summary>An on-demand link is closed when neither side has needed it for this long.</summary>
    public int LinkIdleMs { get; init; } = 60_000;

    /// <summary>
    /// A node whose clock differs from a majority's by more than this does not assign timestamps to client writes.
    /// </summary>
    public int ClockSkewMsMax { get; init; } = 5_000;

    /// <summary>
    /// A node uses its own clock while that is at most this far from the agreed time. Tests raise it, because the
    /// protocols must also be right if the nodes' times differ.
    /// </summary>
    public int ClockUncorrectedMsMax { get; init; } = AgreedClock.NoiseMs;

    /// <summary>
    /// The time after the start of an update by which all its attempts have ended on every node, allowing for the
    /// maximum clock skew.
    /// </summary>
    internal long UpdateLifetimeMs => 2L * (OperationTimeoutMs + ForwardTimeoutMs) + PeerSilenceMs + ClockSkewMsMax;

    /// <summary>How long after a partition has moved a request waits for missing replicas instead of failing.</summary>
    internal int MoveSettlingMs => OperationTimeoutMs / 4;

    /// <summary>The settings of the failure detector.</summary>
    internal PeerHealthTunables Health => new()
    {
        HeartbeatIntervalMs = HeartbeatIntervalMs,
        DownAfterMs = PeerSilenceMs,
        GossipIntervalMs = GossipIntervalMs,
        ProbeTimeoutMs = ProbeTimeoutMs,
        IndirectProbes = IndirectProbes,
    };

    /// <summary>Shortens a timeout to <see cref="ReadTimeoutMs"/> if the work is for a client's read.</summary>
    internal int TimeoutMsFor(bool isClientRead, int timeoutMs) =>
        isClientRead ? Math.Min(ReadTimeoutMs ?? timeoutMs, timeoutMs) : timeoutMs;

    /// <summary>A peer has as long to open or close an on-demand link as it may be silent on an open one.</summary>
    internal long LinkTimeoutMicros => PeerSilenceMs * Instant.MicrosPerMs;

    internal bool UsesLinksOnDemand(byte level, int nodes) =>
        level >= ClusterLevel.LinksOnDemand && nodes > FullMeshNodesMax;
}
