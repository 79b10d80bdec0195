using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;
using Torc.Storage.Disk;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// The base class for deliberate defects that are injected by rewriting peer messages on arrival. The rewritten message
/// has the same effect as a bug in the sender or the receiver, so the production code needs no switches for defects.
/// Messages are decoded and encoded with the production codec, to avoid duplicating their layouts.
/// </summary>
internal abstract class FrameTampering
{
    /// <summary>A version that is older than any client write.</summary>
    private static readonly Version Ancient = new(1, 1);

    /// <summary>Returns the injector for a defect, or null if there is no defect or it is injected elsewhere.</summary>
    public static FrameTampering? For(Defect defect, NodeHost host, ClusterContext context) => defect switch
    {
        Defect.UnsyncedReplicaCounts or Defect.SupersededWriteCounts or Defect.HintDroppedBeforeAck
            or Defect.UnreadableIsNotFound or Defect.WipedReplicaVotes => new PatchedReplies(defect),
        Defect.RepairAssignsNewVersion or Defect.ExpiryGetsNewVersion or Defect.RepairNotStored or Defect.CounterTotalsCollapsed
            or Defect.SiblingsDropped => new AlteredWrites(defect, host),
        Defect.LateAckCounts => new RecycledIds(host),
        Defect.DigestAlwaysMatches => new EchoedDigests(host, PeerMessageKind.Read),
        Defect.AcceptedRowIgnored => new EchoedDigests(host, PeerMessageKind.Promise),
        Defect.ReadNotWrittenBack or Defect.ExpiryNotDecided => new SkippedWriteBacks(defect, context.UnstoredWrites),
        Defect.RootsAlwaysMatch => new EchoedRoots(host),
        Defect.ForwardRunTwice => new RepeatedForwards(),
        Defect.StaleEpochAccepted => new StaleEpochs(host),
        Defect.QuorumIgnoresNewReplicas or Defect.PaxosIgnoresNewReplicas => new IgnoredNewReplicas(host),
        Defect.LeafNotUpdated => new SkippedMerkleUpdates(host),
        Defect.PromiseNotGiven or Defect.PreemptedWriteCounts => new BrokenPromises(defect),
        Defect.RequestIdsNotReplicated or Defect.RetryGetsNewRequestId or Defect.RequestIdsDroppedEarly =>
            new LostRequestIds(defect),
        Defect.AddLost or Defect.RemovalUndone or Defect.OrderLost or Defect.PopForgotten or Defect.StaleScoreKept
            or Defect.StaleFieldKept => new WrongElements(defect),
        Defect.EntryLost or Defect.DeliveryForgotten => new WrongStreams(defect),
        Defect.TransactionKeyUnwritten or Defect.WakeUpForgotten => new BrokenLocks(defect),
        Defect.NoEffectNotConfirmed => new EchoedDigests(host, PeerMessageKind.Read) { OnlyOneRound = true },
        Defect.StaleIndexEntryKept => new StaleIndexEntries(host),
        Defect.QueryDigestsAlwaysMatch => new EchoedQueryRoots(host),
        Defect.ScanNotFenced => new UnfencedScans(),
        Defect.SharedReadJoinedLate => new LateSharedReads(host),
        Defect.BulkLoadOvertaken or Defect.PipelineOutlivesTimeout => new BrokenPipelines(defect),
        Defect.MultiKeyReadNotValidated => new BrokenPrepares(Defect.ReadsNotValidated),
        Defect.OutboxWrittenBeforeCommit or Defect.OutboxNotValidated or Defect.ReportsNotRepeated
            or Defect.StartBarrierSkipped => new BrokenFeedMessages(defect),
        Defect.WriteBatchTorn => new TornBatches(),
        _ => WithoutHost(defect),
    };

    /// <summary>
    /// Returns the injector for a defect that needs no simulated host, so that unit tests can also use it.
    /// </summary>
    public static FrameTampering? WithoutHost(Defect defect) => defect switch
    {
        >= Defect.ProposalStoredFirst and <= Defect.ProposalOvertaken => new BrokenProposals(defect),
        >= Defect.ChainBaseIgnored and <= Defect.SiteVoteAfterWipe => new BrokenSiteRounds(defect),
        Defect.FallbackKeepsVersion => new ReusedVersions(),
        Defect.SicknessNotReported => new HiddenSickness(),
        Defect.RevokedGrantKept or Defect.LeaseOutlastsWait => new BrokenGrants(defect),
        Defect.RetryProposed => new ProposedRetries(),
        Defect.HoldsNotConfirmed or Defect.HoldsNotReleased => new BrokenHolds(defect),
        >= Defect.RequestRecordNotWritten and <= Defect.OtherSettingsAccepted => new BrokenEnvelopes(defect),
        Defect.EarlyCommitBeforeSync => new UnsyncedEarlyCommits(),
        Defect.HeldReadNotRewritten => new FalseHoldAgreement(),
        Defect.RestartedVoterCounts => new ResentPrepares(),
        Defect.EarlyCommitDuringMove or Defect.EarlyCommitAfterWipe => new BrokenEarlyCommits(defect),
        Defect.PromisedBallotNotCopied or Defect.AcceptedBallotNotCopied => new UncopiedBallots(defect),
        >= Defect.BaseUnchecked and <= Defect.CommittedKeyDropped => new BrokenPrepares(defect),
        >= Defect.ReadKeyNotLocked and <= Defect.LocksNotLogged => new IgnoredLocks(defect),
        Defect.UsedRecordsDeleted or Defect.AwaitedRecordsDeleted => new FalseSurveyReplies(defect),
        >= Defect.CommitNotFenced and <= Defect.RecoveryNeedsSyncedReplicas => new BrokenCommitRecords(defect),
        _ => null,
    };

    /// <summary>
    /// Passes a client's request to its shard. Called during a turn, in which the shard handles a batch of inputs.
    /// </summary>
    public virtual void Execute(Shard shard, Request request) => shard.Execute(request);

    /// <summary>Observes outgoing frames, which include their headers.</summary>
    public virtual void Sent(ReadOnlySpan<byte> frames)
    {
        while (!frames.IsEmpty)
        {
            Check.That(PeerFrame.TryReadHeader(frames, out int length, out _));
            var reader = new PeerMessageReader(frames.Slice(PeerFrame.HeaderBytes, length));
            while (reader.TryRead(out PeerMessage message))
                OnSent(message);
            frames = frames[(PeerFrame.HeaderBytes + length)..];
        }
    }

    /// <summary>Rewrites the messages of an incoming frame, and returns the bytes that the node will see.</summary>
    public byte[] Received(ushort from, byte[] messages)
    {
        using var changed = new ByteWriter(messages.Length);
        var reader = new PeerMessageReader(messages);
        while (reader.TryRead(out PeerMessage message))
            OnReceived(from, message, changed);
        Check.That(!reader.Failed);
        return changed.Written.ToArray();
    }

    /// <summary>Passes a message to its shard, within a turn.</summary>
    public virtual void Deliver(Shard shard, ushort from, in PeerMessage message) => shard.OnPeerMessage(from, message);

    /// <summary>Runs in a shard's first turn after a start.</summary>
    public virtual void OnStarted(Shard shard, IDisk disk)
    {
    }

    protected virtual void OnSent(in PeerMessage message)
    {
    }

    /// <summary>
    /// Writes the message that the node will see in place of the received message, using a <c>Write</c> helper. Writing
    /// nothing drops the message.
    /// </summary>
    protected virtual void OnReceived(ushort from, in PeerMessage message, ByteWriter to) =>
        Write(to, message, message.Body);

    /// <summary>Hands the shard a message of the commit protocol that its sender never sent.</summary>
    protected static void Inject(Shard shard, ushort from, PeerMessageKind kind, Action<ByteWriter> write)
    {
        using var body = new ByteWriter();
        write(body);
        shard.Commits.Handle(from, new PeerMessage(kind, (ushort)shard.Index, 0, body.Written));
    }

    /// <summary>Writes the message with a different body.</summary>
    protected static void Write(ByteWriter to, in PeerMessage message, ReadOnlySpan<byte> body)
    {
        to.WriteByte((byte)message.Kind);
        to.WriteUInt16(message.Partition);
        to.WriteUInt64(message.Epoch);
        to.WriteBlob(body);
    }

    /// <summary>Writes the message with the body of the replacement message in a buffer.</summary>
    protected static void Write(ByteWriter to, in PeerMessage message, PeerBuffer replacement)
    {
        var reader = new PeerMessageReader(replacement.Seal()[PeerFrame.HeaderBytes..]);
        Check.That(reader.TryRead(out PeerMessage changed) && changed.Kind == message.Kind);
        Write(to, message, changed.Body);
    }

    /// <summary>Writes the message with a different delta (the partial row that a write carries).</summary>
    protected static void WriteDelta(ByteWriter to, in PeerMessage message, in WriteMessage write, Version version, ReadOnlySpan<byte> row)
    {
        var replacement = new PeerBuffer();
        WriteMessage.Write(replacement, message.Partition, write.Operation, write.Keyspace, write.Key, version, row);
        Write(to, message, replacement);
    }

    /// <summary>
    /// Returns the plain write within a message, without the prefix that identifies the row it is based on.
    /// </summary>
    protected static ReadOnlySpan<byte> WriteBodyOf(in PeerMessage message) => message.Kind switch
    {
        PeerMessageKind.Follow => FollowMessage.WriteBodyOf(message.Body),
        PeerMessageKind.Proposal => ProposalMessage.WriteBodyOf(message.Body),
        _ => message.Body,
    };

    /// <summary>
    /// Writes the message with a full row that has the same version, but the given value and request IDs.
    /// </summary>
    protected static void WriteFullRow(ByteWriter to, in PeerMessage message, in WriteMessage write, ReadOnlySpan<byte> value, ReadOnlySpan<byte> requestIds)
    {
        RowView row = write.Delta;
        using var plain = new ByteWriter();
        Version version = row.HasValue ? RowWriter.Value(plain, row.MaxVersion, row.Kind, value, row.ExpiryMs) : RowWriter.Tombstone(plain, row.MaxVersion);
        Check.That(RowView.TryDecode(version, plain.Written, out RowView withoutIds));
        using var delta = new ByteWriter();
        RowWriter.WithRequestIds(delta, withoutIds, requestIds);
        using var body = new ByteWriter();
        body.Write(message.Body[..^WriteBodyOf(message).Length]);
        WriteMessage.WriteBody(body, write.Operation, write.Keyspace, write.Key, version, delta.Written);
        Write(to, message, body.Written);
    }

    /// <summary>
    /// Turns the write into a no-op, by replacing its row with a tombstone that is older than every write.
    /// </summary>
    protected static void WriteNothing(ByteWriter to, in PeerMessage message, in WriteMessage write)
    {
        using var row = new ByteWriter();
        Version version = RowWriter.Tombstone(row, Ancient);
        WriteDelta(to, message, write, version, row.Written);
    }

    protected static void Write(ByteWriter to, in PeerMessage message, in WriteReply reply)
    {
        var replacement = new PeerBuffer();
        reply.Write(replacement, message.Partition);
        Write(to, message, replacement);
    }
}
