using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// One command in progress: its arguments, its connection's settings, and the recipient of its reply. The recipient is
/// a client's <see cref="Session"/>, a peer that forwarded the request, or an <see cref="IRequestOwner"/>.
/// </summary>
/// <remarks>
/// A session or a command plan creates the request, <see cref="RequestRouting"/> and <see cref="RequestDispatcher"/>
/// take it to an operation, and <see cref="RequestReplies"/> answers it exactly once. A client's request also serves as
/// its slot in the connection's ordered queue of replies. Requests are reused to avoid allocation, so do not keep a
/// reference after the reply.
/// </remarks>
public sealed class Request
{
    /// <summary>
    /// How much to prefetch into the CPU cache: about the size of a request and its <see cref="Arguments"/>, which are
    /// adjacent in memory.
    /// </summary>
    internal const int PrefetchBytes = 384;

    private AttemptState? _attempt;
    private bool _hasAttempt;

    public CommandBuffer Arguments { get; } = new();

    /// <summary>Null only between parsing and the command lookup.</summary>
    public CommandSpec Spec { get; set; } = null!;

    /// <summary>The kind of this particular call, after <see cref="CommandSpec.KindFor"/>.</summary>
    public CommandKind Kind { get; set; }

    /// <summary>
    /// The client's database number until the request leaves its session, and then the ID under which that database is
    /// stored (<see cref="DatabaseMapping"/>).
    /// </summary>
    public byte Keyspace { get; set; }

    /// <summary>The code that <see cref="CommandSpec.Script"/> has found, which stays if the cache evicts it.</summary>
    internal object? PinnedCode { get; set; }

    /// <summary>The RESP version of the reply.</summary>
    public RespProtocol Protocol { get; set; } = RespProtocol.Resp2;

    /// <summary>
    /// Whether to answer as Redis or as Valkey does. The client's node decides, also when another node coordinates the
    /// request.
    /// </summary>
    public Dialect Dialect => Session?.Node.Options.Dialect ?? (IsForwardedAsValkey ? Dialect.Valkey : Dialect.Redis);

    /// <summary>The dialect of a request that arrived in a <see cref="ForwardMessage"/>.</summary>
    internal bool IsForwardedAsValkey { get; set; }

    /// <summary>
    /// For a <see cref="DirectRead"/> (a forwarded read whose sender checks the quorum itself), the version (epoch) of
    /// the partition's replica assignment that the sender knows. Otherwise 0.
    /// </summary>
    internal ulong DirectReadEpoch { get; set; }

    public ConsistencyLevel ReadLevel { get; set; } = ConsistencyLevel.Quorum;

    public ConsistencyLevel WriteLevel { get; set; } = ConsistencyLevel.Quorum;

    /// <summary>
    /// Which of the connection's pipelined commands other clients must see in order, given this command's consistency
    /// level.
    /// </summary>
    internal PipelineOrder Order { get; set; }

    /// <summary>
    /// The database's conflict policy. It is set when the request leaves its session or arrives from a peer.
    /// </summary>
    internal KeyspacePolicy Policy { get; private set; }

    internal bool IsLinearizable => Policy == KeyspacePolicy.Linearizable;

    /// <summary>
    /// The request is ordered only within its data center, because it has a local consistency level in an active-active
    /// database (one that each data center writes independently).
    /// </summary>
    internal bool IsOrderedPerDataCenter =>
        Policy == KeyspacePolicy.ActiveActive && Levels.IsLocal(Kind == CommandKind.Read ? ReadLevel : WriteLevel);

    /// <summary>
    /// The kind that selects the coordinator. A linearizable read goes to the node that writes the key, because that
    /// node knows which version Paxos has chosen.
    /// </summary>
    internal CommandKind RoutedKind => IsLinearizable && Kind == CommandKind.Read ? CommandKind.ReadModifyWrite : Kind;

    public int KeyIndex { get; private set; }

    public ulong KeyHash { get; private set; }

    /// <summary>
    /// A hash of the database and the key, which selects the key's queue of operations in the <see cref="KeyGate"/>.
    /// Keys whose hashes collide share a queue, which is harmless.
    /// </summary>
    public ulong DbKeyHash => DbKeyHashOf(Keyspace, KeyHash);

    internal static ulong DbKeyHashOf(byte keyspace, ulong keyHash) => keyHash ^ ((ulong)keyspace << 56);

    public int Slot { get; private set; }

    public ushort Partition { get; private set; }

    /// <summary>The session that waits for the reply, or null if a peer or an <see cref="Owner"/> does.</summary>
    public Session? Session { get; set; }

    /// <summary>
    /// The client's command, if a plan issued this request. Null if this is the client's command itself.
    /// </summary>
    internal Request? ClientCommand { get; set; }

    /// <summary>Whether this request is a step of a read-only command that cannot block.</summary>
    internal bool IsStepOfRead { get; set; }

    /// <summary>Whether <see cref="NodeOptions.ReadTimeoutMs"/> applies, because a local client is reading.</summary>
    internal bool IsClientRead => IsStepOfRead
        ? Kind is CommandKind.Read or CommandKind.Lock or CommandKind.PartitionScan or CommandKind.PartitionCount
        : Kind == CommandKind.Read && Session is not null && ClientCommand is null;

    /// <summary>
    /// The sequence number of the session's command. Request objects are pooled, so the session compares this number to
    /// recognize a late reply that belongs to an earlier command.
    /// </summary>
    internal long CommandSequence { get; set; }

    internal long StartedMicros { get; set; }

    /// <summary>The time that seeded the handler's random choices, if a rerun must repeat them.</summary>
    internal long? SeedMicros { get; set; }

    /// <summary>The progress of a long command, which each of the request's operations continues.</summary>
    internal RequestSteps? Steps { get; set; }

    internal ReplyStreaming Streaming { get; set; }

    /// <summary>The client does not want the reply.</summary>
    internal bool IsMuted { get; set; }

    /// <summary>
    /// The write must run as a transaction, because only transactions record change feed entries. A shard has found
    /// that a feed covers the key, although the session's cluster map may not show that feed yet.
    /// </summary>
    internal bool NeedsTransaction { get; set; }

    internal PlanContext? Plan { get; set; } // set if the command runs as several requests (a plan)

    /// <summary>The command has run completely, and only its reply remains to be sent.</summary>
    internal bool WasRun { get; set; }

    /// <summary>The reply has arrived, and waits for the replies to earlier commands.</summary>
    internal bool IsAnswered { get; set; }

    /// <summary>The waiting reply's position in its session's shared buffer, unless it has one of its own.</summary>
    internal (int Start, int Length) SharedReply { get; set; }

    internal ByteWriter? OwnReply { get; set; }

    /// <summary>
    /// The request has been sent to a coordinator and is not answered yet; see <see cref="KeyOrder"/>.
    /// </summary>
    internal bool IsInFlight { get; set; }

    /// <summary>The kind with which the request left its session. A conflict policy may change it later.</summary>
    internal CommandKind AdmittedKind { get; set; }

    /// <summary>The node that the session expects to coordinate the request.</summary>
    internal int Coordinator { get; set; }

    /// <summary>Links the plan requests that a session has in flight.</summary>
    internal Request? PreviousPart { get; set; }

    internal Request? NextPart { get; set; }

    /// <summary>The index of this request among those of its plan.</summary>
    public int Part { get; set; }

    /// <summary>The forwarding peer and its operation, when <see cref="Session"/> is null.</summary>
    public ushort OriginNode { get; set; }

    public ulong OriginOperation { get; set; }

    /// <summary>Identifies a read-modify-write over all its attempts (<see cref="RowRequestIds"/>), or is none.</summary>
    internal RequestId RequestId { get; set; }

    /// <summary>The number under which this node tracks the request as in progress, or 0.</summary>
    internal ulong InProgressNumber => _hasAttempt ? _attempt!.InProgressNumber : 0;

    /// <summary>Work that a paused plan runs outside the shard's lock before this request is answered.</summary>
    internal Action? BackgroundWork { get; set; }

    /// <summary>Whether an earlier attempt may already have applied the write.</summary>
    internal bool MayBeApplied
    {
        get => _hasAttempt && _attempt!.MayBeApplied;
        set => Attempt.MayBeApplied = value;
    }

    /// <summary>
    /// If set, the local shard runs this object, such as a transaction, instead of the request's command.
    /// </summary>
    internal IShardWork? Work => _hasAttempt ? _attempt!.Work : null;

    /// <summary>
    /// Whether this is a hedge (a duplicate sent because a coordinator stalled) that has written nothing yet.
    /// </summary>
    internal bool IsUnwrittenHedge => Purpose == ForwardPurpose.UnwrittenHedge;

    internal ForwardPurpose Purpose => _hasAttempt ? _attempt!.Purpose : ForwardPurpose.Ordinary;

    internal bool IsOutdated => _hasAttempt && _attempt!.IsOutdated;

    internal Version SenderVersion => _hasAttempt ? _attempt!.SenderVersion : Version.None;

    /// <summary>
    /// Whether the sender began this update with newer replicas of the partition. The update must then wait for that
    /// map, because a retry would not look for an attempt that only the earlier replicas have.
    /// </summary>
    internal bool NeedsNewerMapThan(ClusterMap map) => _hasAttempt && _attempt!.FirstEpoch > map.EpochOf(Partition);

    /// <summary>The retry state, which is created on first use.</summary>
    internal AttemptState Attempt
    {
        get
        {
            _hasAttempt = true;
            return _attempt ??= new AttemptState();
        }
    }

    /// <summary>The component that issued the request, if no client did.</summary>
    internal IRequestOwner? Owner { get; set; }

    /// <summary>A component that is given the reply in addition to the session.</summary>
    internal IReplyListener? ReplyListener { get; set; }

    /// <summary>
    /// The request represents several coalesced requests on a hot key. It borrows the session of one of them, but only
    /// <see cref="ReplyListener"/> gets its reply.
    /// </summary>
    internal bool IsCoalesced { get; set; }

    /// <summary>
    /// Hints must not count toward this write's quorum, because coalesced reads are answered from its value.
    /// </summary>
    internal bool NeedsStrictQuorum { get; set; }

    /// <summary>
    /// The session has not held this request back behind earlier ones on its key, so the shard must order it
    /// (<see cref="KeyOrder"/>).
    /// </summary>
    internal bool NeedsOrderingByShard { get; set; }

    /// <summary>The session has many more requests queued behind this one for the same key.</summary>
    internal bool HasBacklogOnKey { get; set; }

    /// <summary>The request arrived behind one on the same key and connection that it must not overtake.</summary>
    internal bool FollowsRequestOnKey { get; set; }

    /// <summary>
    /// The number of requests that this one represents as a hot-key sample, or 0 if it is not sampled.
    /// </summary>
    internal ushort SampleWeight { get; set; }

    /// <summary>Hot-key sampling or coalescing needs to see the reply.</summary>
    internal bool IsReplyObserved => ReplyListener is not null || SampleWeight > 0;

    /// <summary>The connection that makes this write (<see cref="Writers"/>), or 0 if there is no single one.</summary>
    internal long WriterClientId => IsCoalesced ? 0 : Session?.Id ?? ForwardedWriter;

    /// <summary>The writer that arrived in a <see cref="ForwardMessage"/>, or 0.</summary>
    internal long ForwardedWriter { get; set; }

    /// <summary>The writer to name when the request is forwarded, or 0 if its client does not use NOLOOP.</summary>
    internal long WriterToForward => Session is not { } session ? ForwardedWriter
        : session.Broker.UsesNoLoop && Kind is CommandKind.Write or CommandKind.ReadModifyWrite
            && session.View.Map?.Level >= ClusterLevel.ChangeAuthors
            ? Writers.Qualify(session.View.Self, WriterClientId)
            : 0;

    public ReadOnlySpan<byte> Key => Arguments[KeyIndex];

    /// <summary>The consistency level counts only replicas in the data center of the client's node.</summary>
    public bool HasLocalLevel => Levels.IsLocal(Spec.IsWrite ? WriteLevel : ReadLevel);

    public bool IsPartitionRequest => Kind is CommandKind.PartitionCount or CommandKind.PartitionScan
        or CommandKind.PartitionFlush or CommandKind.ShardTask;

    /// <summary>
    /// Whether the request is ordered with its connection's other requests for the key. A transaction's lock requests
    /// are not, because a lock can last a long time, and the request that releases it must not wait behind it.
    /// </summary>
    internal bool KeepsKeyOrder => !IsPartitionRequest && Kind is not (CommandKind.Lock or CommandKind.Tick or CommandKind.Chunk);

    /// <summary>Makes this empty request a command that runs for a client's call, with that call's settings.</summary>
    internal void BeginStepOf(Request call, CommandTable commands, string command)
    {
        Spec = commands.Find(command) ?? throw new InvariantException($"a step uses the unknown command {command}");
        Keyspace = call.Keyspace;
        Protocol = call.Protocol;
        ReadLevel = call.ReadLevel;
        WriteLevel = call.WriteLevel;
        Arguments.Add(Spec.NameBytes);
    }

    /// <summary>Selects the key argument, and computes its hash, slot and partition.</summary>
    public void RouteByKey(int keyIndex, ClusterMap map)
    {
        KeyIndex = keyIndex;
        ReadOnlySpan<byte> key = Arguments[keyIndex];
        KeyHash = StableHash.Hash64(key);
        Slot = Slots.Of(key);
        Partition = (ushort)map.PartitionOf(Slot);
    }

    /// <summary>Routes a client's command that goes to its shard unchanged, and maps its database number.</summary>
    internal void PrepareForShard(ClusterMap map)
    {
        RouteByKey(Spec.FirstKeyIn(Arguments), map);
        Keyspace = map.StorageIds.StorageIdOf(Keyspace);
        ApplyPolicy(map);
    }

    /// <summary>
    /// Applies the database's policy; <see cref="Keyspace"/> must already be mapped. In a linearizable database, every
    /// write is a read-modify-write, and both levels are at least a quorum of all replicas. In an active-active one,
    /// every write is a read-modify-write too, because it must record what it replaces, but its quorum may be local.
    /// </summary>
    internal void ApplyPolicy(ClusterMap map)
    {
        Policy = map.PolicyAt(Keyspace);
        // Lww is last-writer-wins, and Siblings keeps concurrent values side by side. Neither changes the request.
        if (Policy is KeyspacePolicy.Lww or KeyspacePolicy.Siblings)
            return;
        Kind = Kind == CommandKind.Write ? CommandKind.ReadModifyWrite : Kind;
        ReadLevel = IsLinearizable ? Levels.AtLeastGlobalQuorum(ReadLevel) : ReadLevel;
        WriteLevel = IsLinearizable ? Levels.AtLeastGlobalQuorum(WriteLevel) : Levels.AtLeastQuorum(WriteLevel);
    }

    /// <summary>
    /// Addresses a whole partition, and a key of the system keyspace in it when <paramref name="keyIndex"/> is not 0.
    /// </summary>
    public void RouteToPartition(ushort partition, int keyIndex)
    {
        KeyIndex = keyIndex;
        KeyHash = keyIndex == 0 ? 0 : StableHash.Hash64(Arguments[keyIndex]);
        Slot = 0;
        Partition = partition;
    }

    /// <summary>Frees the reply buffers.</summary>
    internal void DropReply()
    {
        OwnReply?.Dispose();
        OwnReply = null;
        if (Plan is { IsInUseByShard: false })
            Plan.Reply.Dispose();
        Plan = null;
    }

    public void Reset()
    {
        Arguments.Clear();
        Spec = null!;
        Session = null;
        ClientCommand = null;
        PinnedCode = null;
        IsStepOfRead = false;
        Owner = null;
        BackgroundWork = null;
        (ReplyListener, IsCoalesced, NeedsOrderingByShard, HasBacklogOnKey, SampleWeight) = (null, false, false, false, 0);
        FollowsRequestOnKey = false;
        NeedsTransaction = false;
        NeedsStrictQuorum = false;
        IsForwardedAsValkey = false;
        ForwardedWriter = 0;
        DirectReadEpoch = 0;
        Policy = KeyspacePolicy.Lww;
        CommandSequence = 0;
        SeedMicros = null;
        Steps = null;
        Part = 0;
        OriginNode = 0;
        OriginOperation = 0;
        RequestId = RequestId.None;
        if (_hasAttempt)
            _attempt!.Reset();
        _hasAttempt = false;
        IsMuted = false;
        Streaming = ReplyStreaming.Never;
        WasRun = false;
        if (Plan is not null || OwnReply is not null)
            DropReply();
        IsAnswered = false;
    }
}
