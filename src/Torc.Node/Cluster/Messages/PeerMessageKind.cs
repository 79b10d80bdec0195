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
    MapRequest = 14, // requests a newer cluster map
    Load = 15, // a load report for the autoscaler

    Write = 16,
    WriteReply = 17,
    Read = 18,
    ReadReply = 19,
    Scan = 20,
    ScanReply = 21,
    Forward = 22,
    ForwardReply = 23,
    List = 24, // lists the rows of a hash range, for anti-entropy repair
    ListReply = 25,
    Hint = 26,
    HintReply = 27,
    Relay = 28, // a write that the recipient also forwards within its data center
    PassedWrite = 29, // a write that a relay forwards within its data center
    Promise = 30, // Paxos phase 1 of a read-modify-write
    Follow = 31, // an update by the key's last writer, which skips phase 1
    IdentifiedForward = 32, // a forwarded command with a request ID
    Edit = 33, // an update that carries only the difference from the previous row
    ChangeSet = 34, // a write batch of the legacy commit protocol

    /// <summary>
    /// A replica cannot apply the edits of a chunked row, and asks for the full row. The body is a
    /// <see cref="ReadMessage"/>.
    /// </summary>
    RowWanted = 35,
    Proposal = 36, // both Paxos phases of an update in one message
    ProposalRefusal = 37,

    Ping = 38,
    Pong = 39,

    TreeRoots = 40, // this and the next three compare Merkle trees
    TreeRootsReply = 41,
    TreeNodes = 42,
    TreeNodesReply = 43,
    Floor = 44, // a step of raising the tombstone GC watermark
    FloorReply = 45,

    EditProposal = 46, // a Proposal that carries only the difference from the previous row
    ProposalChain = 47, // a Proposal that passes through several replicas in turn

    Interest = 48, // announces pub/sub subscriptions
    InterestAck = 49, // acknowledges that announcement
    Publication = 50,

    // The commit protocol of write batches, which commit transactions atomically across partitions.
    Prepare = 51,
    Vote = 52,
    Resolve = 53, // tells a replica whether the batch has committed
    Resolved = 54,
    Ballot = 55, // a Paxos round that decides a batch's outcome
    BallotReply = 56,
    Claim = 57, // reserves contended keys for a transaction's retry
    Fetch = 58, // reads a row that a transaction needs from another shard
    FetchReply = 59,

    /// <summary>An empty message that a shard sends to itself in order to be run again.</summary>
    Wake = 60,

    Envelope = 61, // sends transactions on contended keys to the one shard that runs them all, the keys' home
    EnvelopeReply = 62,
    Routes = 63, // announces the homes of contended keys
    UntaggedKeys = 64, // reports keys that transactions use together without a common hash tag
    RecordQuery = 65, // asks for the stored results of the transactions in an Envelope
    RecordReply = 66,

    LongReply = 70, // the reply of a forwarded command, if it is too long to be recorded in the row
    PauseEnded = 71, // an update that had asked the replicas to pause their plain writes has ended
    Grant = 72, // a step of the protocol that lets a replica answer quorum reads by itself
    Digests = 73, // asks which partitions are equal on a peer, for anti-entropy repair
    DigestsReply = 74,

    SeriesSurvey = 77, // a step of deleting commit records
    SeriesSurveyReply = 78,
    SiteVote = 79, // a vote on a write batch, passed on within a data center

    MemberStatuses = 80,
    MembersHeard = 81, // lists live members that the voters (the nodes that decide the map) cannot reach
    LinkIdle = 82,
    LinkClosing = 83,

    Barrier = 90, // makes a shard settle its earlier writes before a change feed starts
    BarrierReply = 91,

    // The sender's logical clock, which lets a backup end all nodes' logs at a consistent point.
    CausalTime = 96,

    /// <summary>Notifies a shard that one of its background requests has a reply. It never leaves the node.</summary>
    BackgroundReply = 97,
    OutboxReport = 98, // lists keys with change feed entries to deliver
}
