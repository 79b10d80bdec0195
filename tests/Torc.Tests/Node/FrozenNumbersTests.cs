using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node;

/// <summary>Numbers that nodes send each other: changing one breaks a cluster of mixed versions.</summary>
public class FrozenNumbersTests
{
    [Fact]
    public void Peer_messages_keep_their_numbers()
    {
        Enum.GetValues<PeerMessageKind>().Select(kind => $"{(byte)kind} {kind}").ShouldBe(
        [
            "1 Heartbeat", "2 HeartbeatEcho", "3 Greeting", "4 GossipRound", "5 GossipAnswer", "6 Probe",
            "7 ProbeAnswer", "8 ProbeRequest", "9 NewerMap", "10 Consensus", "11 JoinRequest", "12 JoinAnswer",
            "13 Map", "14 MapRequest", "15 Load", "16 Write",
            "17 WriteReply", "18 Read", "19 ReadReply", "20 Scan",
            "21 ScanReply", "22 Forward", "23 ForwardReply", "24 List", "25 ListReply", "26 Hint", "27 HintReply",
            "28 Relay", "29 PassedWrite", "30 Promise", "31 Follow", "32 IdentifiedForward", "33 Edit", "34 ChangeSet",
            "35 RowWanted",
            "36 Proposal", "37 ProposalRefusal", "38 Ping", "39 Pong",
            "40 TreeRoots", "41 TreeRootsReply", "42 TreeNodes", "43 TreeNodesReply", "44 Floor", "45 FloorReply",
            "46 EditProposal", "47 ProposalChain", "48 Interest", "49 InterestAck", "50 Publication",
            "51 Prepare", "52 Vote", "53 Resolve", "54 Resolved", "55 Ballot", "56 BallotReply", "57 Claim", "58 Fetch",
            "59 FetchReply", "60 Wake", "61 Envelope", "62 EnvelopeReply", "63 Routes", "64 UntaggedKeys",
            "65 RecordQuery", "66 RecordReply", "70 LongReply", "71 PauseEnded", "72 Grant",
            "73 Digests", "74 DigestsReply",
            "77 SeriesSurvey", "78 SeriesSurveyReply", "79 SiteVote",
            "80 MemberStatuses", "81 MembersHeard", "82 LinkIdle", "83 LinkClosing", "90 Barrier", "91 BarrierReply",
            "96 CausalTime", "97 BackgroundReply", "98 OutboxReport",
        ]);
        PeerGreeting.ProtocolVersion.ShouldBe((ushort)5);
        (ClusterLevel.Oldest, ClusterLevel.Newest).ShouldBe(((byte)2, (byte)10), "levels are never renumbered");
        PeerFrame.HeaderBytes.ShouldBe(8);
        PeerFrame.MessageHeaderBytes.ShouldBe(15);
    }

    [Fact]
    public void Reply_statuses_keep_their_numbers()
    {
        Enum.GetValues<WriteStatus>().Select(status => $"{(byte)status} {status}")
            .ShouldBe(["0 Applied", "1 Superseded", "2 Refused", "3 Promised", "4 NeedsFullRow", "5 MissedByLaterUpdate"]);
        Enum.GetValues<WatermarkStep>().Select(step => $"{(byte)step} {step}").ShouldBe(["1 Close", "2 Hold", "3 Raise"]);
        Enum.GetValues<WatermarkAnswer>().Select(answer => $"{(byte)answer} {answer}").ShouldBe(["1 Done", "2 NotYet", "3 Refused"]);
        Enum.GetValues<ReadStatus>().Select(status => $"{(byte)status} {status}").ShouldBe(["0 Answered", "1 Damaged", "2 Refused", "3 Preempted", "4 AlreadyApplied"]);
    }

    [Fact]
    public void Key_claim_codes_keep_their_numbers()
    {
        Enum.GetValues<Claimants>().Select(claimant => $"{(byte)claimant} {claimant}")
            .ShouldBe(["0 None", "1 Optimistic", "2 Hold", "4 Writes", "8 Watch", "15 All"]);
        Enum.GetValues<WatchClaimStep>().Select(step => $"{(byte)step} {step}")
            .ShouldBe(["1 Claim", "2 Withdraw", "3 Granted", "4 GrantedAfterWait"]);
    }

    [Fact]
    public void Scatter_gather_codes_keep_their_numbers()
    {
        ((int)CommandKind.ShardTask).ShouldBe(12);
        Enum.GetValues<TaskPurpose>().Select(purpose => $"{(byte)purpose} {purpose}").ShouldBe(
        [
            "1 Compute", "2 ComputeWithDigests", "3 DigestsOnly", "4 MerkleRoots", "5 List", "6 Repair",
            "7 ConfirmReplicaSets", "8 Cancel",
            "9 Pause", "10 HotKeys", "11 SurveyKeys", "12 SurveyRecords", "13 Conflicts", "14 CheckReplica",
            "15 LostValue",
        ]);
        Enum.GetValues<GatherStatus>().Select(status => $"{(byte)status} {status}").ShouldBe(["1 Done", "2 Refused", "3 Failed", "4 Misdirected"]);
    }

    [Fact]
    public void Pubsub_topic_kinds_keep_their_numbers() =>
        Enum.GetValues<TopicKind>().Select(kind => $"{(byte)kind} {kind}").ShouldBe(["0 Channel", "1 Pattern", "2 ShardChannel", "3 KeyEvents"]);

    [Fact]
    public void Internal_keyspaces_keep_their_numbers()
    {
        KeyspaceSettings.UserKeyspacesMax.ShouldBe(16);
        KeyspaceSettings.ChunkOwnersId.ShouldBe((byte)249);
        KeyspaceSettings.ConflictsId.ShouldBe((byte)250);
        KeyspaceSettings.TreeNodesId.ShouldBe((byte)251);
        KeyspaceSettings.ChunksId.ShouldBe((byte)252);
        KeyspaceSettings.HintsId.ShouldBe((byte)253);
        KeyspaceSettings.SystemId.ShouldBe((byte)254);
        KeyspaceSettings.LocalId.ShouldBe((byte)255);
    }

    /// <summary>
    /// An event's number is its position in this list. A node that runs commands for a peer's transaction reports their
    /// events by number, so new names may only be appended.
    /// </summary>
    [Fact]
    public void Keyspace_notifications_keep_their_numbers()
    {
        const string Released =
            " del expire persist expired evicted new keymiss rename_from rename_to copy_to restore set append "
            + "setrange setbit pfadd incrby incrbyfloat hset hincrby hincrbyfloat hdel hexpire hpersist sadd srem "
            + "spop sunionstore sinterstore sdiffstore zadd zincr zrem zremrangebyscore zremrangebyrank "
            + "zremrangebylex zpopmin zpopmax zunionstore zinterstore zdiffstore zrangestore geosearchstore "
            + "georadiusstore lpush rpush lpop rpop linsert lset lrem ltrim sortstore xadd xdel xtrim xsetid "
            + "xgroup-create xgroup-setid xgroup-destroy xgroup-createconsumer xgroup-delconsumer json.set "
            + "json.merge json.clear json.toggle json.strappend json.numincrby json.nummultby json.numpowby "
            + "json.arrappend json.arrinsert json.arrpop json.arrtrim json.del json.mset ft.sugadd ft.sugdel "
            + "ts.create ts.alter ts.add ts.incrby ts.decrby ts.del ts.add:dest ts.createrule:src "
            + "ts.createrule:dest ts.deleterule:src ts.deleterule:dest";
        string.Join(' ', KeyEvents.AllNames).ShouldStartWith(Released);
    }
}
