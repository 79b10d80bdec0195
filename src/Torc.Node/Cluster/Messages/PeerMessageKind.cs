namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The first byte of every message in a <see cref="PeerFrame"/>. The numbers are part of the wire format, so a test
/// freezes them.
/// </summary>
public enum PeerMessageKind : byte
{
    Heartbeat = 1,
    HeartbeatEcho = 2,
    Greeting = 3,
    GossipRound = 4,
    GossipAnswer = 5,
    Probe = 6,
    ProbeAnswer = 7,
    ProbeRequest = 8,
    NewerMap = 9,
    Consensus = 10,
    JoinRequest = 11,
    JoinAnswer = 12,
    Map = 13,
    MapQuestion = 14,
    Load = 15,

    Write = 16,
    WriteReply = 17,
    Read = 18,
    ReadReply = 19,
    Scan = 20,
    ScanReply = 21,
    Forward = 22,
    ForwardReply = 23,
    List = 24,
    ListReply = 25,
    Hint = 26,
    HintReply = 27,
    Relay = 28,
    PassedWrite = 29,
    Promise = 30,
    Follow = 31,
    NamedForward = 32,
    Edit = 33,
    ChangeSet = 34,

    /// <summary>A copy cannot follow the edits of a row in parts, and asks for a write of it. The body is that of a read.</summary>
    RowWanted = 35,
    Proposal = 36,
    ProposalRefusal = 37,

    Ping = 38,
    Pong = 39,

    TreeRoots = 40,
    TreeRootsReply = 41,
    TreeNodes = 42,
    TreeNodesReply = 43,
    Floor = 44,
    FloorReply = 45,

    EditProposal = 46,
    ProposalChain = 47,

    Interest = 48,
    InterestHeard = 49,
    Publication = 50,

    Prepare = 51,
    Vote = 52,
    Resolve = 53,
    Resolved = 54,
    Ballot = 55,
    BallotReply = 56,
    Claim = 57,
    Fetch = 58,
    FetchReply = 59,

    /// <summary>An empty message that a shard sends to itself to get another turn.</summary>
    Wake = 60,

    Envelope = 61,
    EnvelopeReply = 62,
    Routes = 63,
    UntaggedKeys = 64,
    RecordQuery = 65,
    RecordReply = 66,

    SiteVote = 79,

    MemberStatuses = 80,
    MembersHeard = 81,
    LinkIdle = 82,
    LinkClosing = 83,

    Barrier = 90,
    BarrierReply = 91,

    CausalTime = 96,

    /// <summary>Stays within a node, and tells a shard that a request of its background work has a reply.</summary>
    BackgroundReply = 97,
    OutboxReport = 98,
}
