using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// The replica's side of the protocols: applies writes, gives Paxos promises, stores hints, and answers reads, scans
/// and repair requests for other nodes. Messages come from <see cref="PeerInputs"/>, pass the
/// <see cref="PlacementGate"/>, and work on <see cref="LocalRows"/>.
/// </summary>
/// <remarks>
/// An answer about a row leaves only when the log is durable past that row, so a coordinator never counts a write that
/// a crash could lose. A message that needs the disk is parked (<see cref="ParkedMessage"/>) and handled again from the
/// start. The GC fence rejects old writes after tombstones were collected while a replica was away, because that
/// replica could bring deleted rows back.
/// </remarks>
internal sealed class ReplicaRequests(ShardForRows shard)
{
    /// <summary>
    /// The minimum interval between a shard's requests for an entire row, which it needs when it cannot apply an edit
    /// (a diff).
    /// </summary>
    private const int RowRequestIntervalMs = 100;

    /// <summary>The rows of active-active databases that a shard may request in one such interval.</summary>
    private const int UrgentRowsMax = 16;

    private readonly RangeScan _scan = new(shard);
    private readonly RangeListing _listing = new();
    private readonly ByteWriter _hashes = new();
    private readonly ByteWriter _edited = new();
    private readonly BatchRequests _batchRequests = new(shard.ForLegacyCommits);
    private readonly HashSet<ulong> _wanted = []; // the keys that were requested in the current interval
    private long _nextRowRequestMicros;

    /// <summary>The body of the <see cref="ParkedMessage"/> that is being handled again, if any.</summary>
    public byte[]? ResumedBody { get; set; }

    public PendingBatches LegacyBatches { get; } = new(shard.ForLegacyCommits);

    public GcFence GcFence { get; } = new(shard.ForTombstoneGc);

    public ExpiredPromiseFence PromiseFence { get; } = new(shard);

    /// <summary>The number of parked and deferred messages.</summary>
    public int ParkedCount { get; set; }

    /// <summary>The number of parked edits that wait for storage, by the hash of their database and key.</summary>
    public Dictionary<ulong, int> StalledEdits { get; } = [];

    public void TrimBuffers(int retainedBytesMax) => _edited.ClearAndTrim(retainedBytesMax);

    public void Handle(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (message.Partition >= shard.ClusterPartitionCount || !TryHandle(from, message, finished))
            shard.Emit(new NodeEvent(
                NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: $"malformed {message.Kind}"));
    }

    /// <summary>Returns false if the message is malformed.</summary>
    private bool TryHandle(ushort from, in PeerMessage message, ColdRead? finished)
    {
        // A peer that starts to catch up may have lost its log, so its earlier votes on transactions must not count.
        if (IsCatchUp(message))
            shard.Commits.ServedCatchUps.Add(message.Partition, from);
        if (!shard.Placement.Admits(from, message)
            || (!shard.Locks.IsEmpty && TryWaitForLocks(from, message, finished)))
            return true;
        return message.Kind switch
        {
            PeerMessageKind.Write => TryWrite(from, message, finished),
            PeerMessageKind.Relay => TryRelay(from, message),
            PeerMessageKind.Follow => TryLastWriterUpdate(from, message, finished),
            PeerMessageKind.Proposal => ProposalAcceptor.TryHandle(shard.ForPaxos, from, message, finished),
            PeerMessageKind.EditProposal => ProposalAcceptor.TryHandleEdit(shard.ForPaxos, from, message, finished),
            PeerMessageKind.ProposalChain => ChainedProposals.TryHandle(shard.ForPaxos, from, message, finished),
            PeerMessageKind.Edit => TryEdit(from, message, finished),
            PeerMessageKind.Promise => TryPromise(from, message, finished),
            // older commit protocol
            PeerMessageKind.ChangeSet => _batchRequests.TryHandle(from, message, finished),
            PeerMessageKind.Read => TryRead(from, message, finished),
            PeerMessageKind.RowWanted => TrySendRow(from, message),
            PeerMessageKind.Hint => TryHint(from, message, finished),
            PeerMessageKind.Scan => TryScan(from, message, finished),
            PeerMessageKind.List => TryList(from, message, finished),
            PeerMessageKind.TreeRoots => TryTreeRoots(from, message),
            PeerMessageKind.TreeNodes => TryTreeNodes(from, message),
            PeerMessageKind.Floor => TryWatermark(from, message), // tombstone GC
            _ => false,
        };
    }

    /// <summary>
    /// Handles a relayed write as if its coordinator had sent it. The coordinator gets the answer, or the newer map if
    /// its own is outdated.
    /// </summary>
    public void HandleRelayed(ushort from, in PeerMessage message)
    {
        bool isValid = PassedWriteMessage.TryRead(message.Body, out PassedWriteMessage passed);
        bool isFromMember = isValid && passed.Coordinator != shard.View.Self
            && shard.View.Map?.NodeOf(passed.Coordinator) is not null;
        if (isFromMember)
            Handle(
                passed.Coordinator,
                new PeerMessage(PeerMessageKind.Write, message.Partition, message.Epoch, passed.WriteBody), null);
        else
            shard.Emit(new NodeEvent(
                NodeEventKind.PeerRefused, message.Partition, Node: from,
                Detail: isValid ? "relayed write from an unknown coordinator" : "malformed PassedWrite"));
    }

    /// <summary>Defers a message until the write batches that have locked its keys are resolved.</summary>
    private bool TryWaitForLocks(ushort from, in PeerMessage message, ColdRead? finished)
    {
        PreparedPart? holder = LockHolderOf(message) ?? ProposalAcceptor.BlockingPartOf(shard.ForPaxos, from, message);
        bool needsPartition = (message.Kind == PeerMessageKind.Scan && finished is null) || IsCatchUp(message);
        if (holder is null && !(needsPartition && shard.Commits.Parts.MustWaitForLocks(message.Partition)))
            return false;
        if (ParkedCount >= shard.Options.ParkedMessagesMax)
        {
            OnDropped(message); // the sender asks another replica, or times out
            return true;
        }
        ParkedCount++;
        if (holder is not null)
            holder.AddWaiter(new ParkedMessage(shard, from, message));
        else
            shard.Commits.Parts.WaitForLocks(message.Partition, new ParkedMessage(shard, from, message));
        return true;
    }

    /// <summary>Schedules a repair if the message is a write, which the other replicas may still commit.</summary>
    public void OnDropped(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.ProposalChain
            || (TryKeyOf(message, out _, out RecordUse use) && use == RecordUse.Write))
            shard.OnWriteDropped(message.Partition);
    }

    /// <summary>Returns the prepared transaction whose lock the message must wait for, or null.</summary>
    private PreparedPart? LockHolderOf(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Promise && PromiseMessage.TryRead(message.Body, out PromiseMessage promise))
        {
            ulong dbKeyHash = Request.DbKeyHashOf(promise.Read.Keyspace, StableHash.Hash64(promise.Read.Key));
            return shard.Locks.RegisterWaitingWriter(dbKeyHash);
        }
        // A Paxos proposal is refused instead of delayed, so that its coordinator knows that it was not applied here.
        if (message.Kind is PeerMessageKind.Proposal or PeerMessageKind.EditProposal
            || !TryKeyOf(message, out RecordKey key, out _))
            return null;
        if (message.Kind != PeerMessageKind.Read)
            return shard.Locks.RegisterWaitingWriter(Promises.DbKeyHashOf(key));
        PreparedPart? holder = shard.Locks.HolderOf(Promises.DbKeyHashOf(key), onlyWrites: true);
        // A read asks for the digest first, and waits for locks then. Requests for the data, including those of
        // repairs, do not wait.
        return holder is not null && ReadMessage.TryRead(message.Body, out ReadMessage read) && read.WantsData
            ? null
            : holder;
    }

    /// <summary>
    /// Returns whether the message starts a peer's catch-up. A catch-up copies rows but not prepared transactions, so
    /// it must wait for those to end, or the peer would miss their writes.
    /// </summary>
    private static bool IsCatchUp(in PeerMessage message) => message.Kind == PeerMessageKind.TreeRoots
        && TreeRootsMessage.TryRead(message.Body, out TreeRootsMessage roots) && roots.WantsPromises;

    /// <summary>Extracts the key of a write or read message.</summary>
    public static bool TryKeyOf(in PeerMessage message, out RecordKey key, out RecordUse use)
    {
        byte keyspace = 0;
        ReadOnlySpan<byte> name = default;
        bool known = message.Kind switch
        {
            PeerMessageKind.Write => WriteMessage.TryReadKey(message.Body, out keyspace, out name),
            PeerMessageKind.Read => ReadMessage.TryReadKey(message.Body, out keyspace, out name),
            PeerMessageKind.Follow => WriteMessage.TryReadKey(FollowMessage.WriteBodyOf(message.Body), out keyspace, out name),
            PeerMessageKind.Proposal =>
                WriteMessage.TryReadKey(ProposalMessage.WriteBodyOf(message.Body), out keyspace, out name),
            PeerMessageKind.Edit or PeerMessageKind.EditProposal =>
                WriteMessage.TryReadKey(EditMessage.WriteBodyOf(message.Body), out keyspace, out name),
            _ => false,
        };
        use = known && message.Kind != PeerMessageKind.Read ? RecordUse.Write : RecordUse.Read;
        key = known ? new RecordKey(keyspace, message.Partition, name) : default;
        return known;
    }

    private static bool IsReplicated(byte keyspace) =>
        keyspace is < KeyspaceSettings.DataKeyspacesMax or KeyspaceSettings.SystemId;

    private WriteReply ReplyTo(in PeerMessage message, ulong operation, WriteStatus status, Version winner) =>
        new(operation, status, shard.IsInSync(message.Partition), winner)
        {
            IsLocallyInSync = shard.IsLocallyInSync(message.Partition),
        };

    private bool TryWrite(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!WriteMessage.TryRead(message.Body, out WriteMessage write) || !IsReplicated(write.Keyspace))
            return false;
        shard.Clock.Observe(write.Delta.MaxVersion);
        var key = new RecordKey(write.Keyspace, message.Partition, write.Key);
        Version minVersion = MinWriteVersion(key);
        bool isPreempted = write.Delta.MaxVersion < minVersion && !shard.Conflicts.IsRemote(key.Keyspace, write.Delta);
        bool isFenced = !isPreempted && !GcFence.TryAdmit(key, write.Delta, finished);
        if (isPreempted || isFenced)
        {
            Version promised = isFenced ? Version.Max(minVersion, GcFence.Of(key.Partition)) : minVersion;
            AnswerWrite(
                from, message, write.Operation,
                new ApplyResult(ApplyOutcome.RejectedByPromise, false, promised, false, null));
            return true;
        }
        if (PromiseFence.Rejects(key, write.Delta, finished, out Version bound))
        {
            AnswerPromiseExpired(from, message, write.Operation, bound);
            return true;
        }
        // A local Paxos proposal for the same key must learn of this write.
        OneRoundOperation? proposer = shard.OneRound.ProposerOf(key);
        ApplyResult applied = shard.ApplyReplicated(key, write.Delta, finished);
        proposer?.OnPeerWrite(write.Delta, applied);
        if (applied.IncludesWrite && write.Delta.HasRequestIds)
            shard.StarvedKeys.Remove(Promises.DbKeyHashOf(key));
        if (applied is { Outcome: ApplyOutcome.Applied, IncludesWrite: false })
        {
            WriteStatus status = StatusOfOlder(key, write.Delta, finished);
            Answer(from, message, ReplyTo(message, write.Operation, status, applied.Winner));
            return true;
        }
        AnswerApplied(from, message, write.Operation, applied);
        return true;
    }

    /// <summary>
    /// Returns the answer to a write that is older than the local row. A plain write counts as applied if this replica
    /// has stored it before, or has an update that was built on it, because it can arrive more than once: from its
    /// coordinator, and through the repairs of reads. A replaced write does not count under a promise, because its
    /// retry may have found that no quorum has stored it.
    /// </summary>
    public WriteStatus StatusOfOlder(in RecordKey key, in RowView written, ColdRead? finished)
    {
        if (!MayBePlainWrite(written) || written.IsDeleted
            || shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out _) != FindOutcome.Found)
            return WriteStatus.Superseded;
        RequestId id = RequestId.OfWrite(written.BaseVersion);
        if (RowRequestIds.TryFind(row.RequestIds, id, out ReadOnlySpan<byte> recorded)
            ? RecordedReply.IsOf(recorded, written.BaseVersion)
            : shard.Promises.Of(key).IsNone && shard.ReplacedWrites.ContainsRecent(key, written.BaseVersion))
            return WriteStatus.Applied;
        bool isMissed = row.HasRequestIds && recorded.IsEmpty && shard.View.Map!.Level >= ClusterLevel.OverlookedWrites;
        return isMissed ? WriteStatus.MissedByLaterUpdate : WriteStatus.Superseded;
    }

    /// <summary>Whether a SET may have written the row, or the value whose tombstone it is.</summary>
    public static bool MayBePlainWrite(in RowView row) =>
        row is { HasRequestIds: false, HasCounterTotals: false, IsSingleVersion: true }
        && (row.Kind == RowKind.String || LocalRows.IsTombstone(row));

    /// <summary>
    /// Finds the <see cref="RecordedReply"/> of an attempt that is in the row, or of a plain write that has been. The
    /// record is empty if the replica cannot tell. Returns false if there is no such attempt.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="id">The request's ID.</param>
    /// <param name="written">See <see cref="ReadMessage.OutcomeSince"/>. If it is none, the result is false.</param>
    /// <param name="row">The current row.</param>
    /// <param name="recorded">The attempt's record.</param>
    public bool TryFindAttempt(in RecordKey key, RequestId id, Version written, in RowView row, out byte[] recorded)
    {
        recorded = [];
        if (written.IsNone)
            return false;
        if (RowRequestIds.TryFind(row.RequestIds, id, out ReadOnlySpan<byte> inRow))
        {
            recorded = inRow.ToArray();
            return true;
        }
        if (id.Node != RequestId.PlainWriteNode)
            return false;
        WriteEvidence evidence = shard.ReplacedWrites.Find(
            key, written, row, shard.GcWatermarks.InEffect(key.Partition), shard.IsInSync(key.Partition));
        if (evidence == WriteEvidence.Stored)
            recorded = AppliedRequests.RecordOfPlainWrite(written);
        return evidence != WriteEvidence.NeverStored;
    }

    /// <summary>
    /// The lowest version that a write may have. Current promises are checked separately, when the write is applied.
    /// Linearizable keys also honor expired promises, so that their safety does not depend on timing.
    /// For other keys, only updates do (<see cref="ExpiredPromiseFence"/>). The limit for all their writes is the
    /// restart bound, a version above all promises that a recent restart has erased.
    /// Databases that keep concurrent values as siblings have no promises.
    /// </summary>
    private Version MinWriteVersion(in RecordKey key) => shard.View.Map!.PolicyAt(key.Keyspace) switch
    {
        KeyspacePolicy.Linearizable => shard.Promises.MinUpdateVersion(key),
        KeyspacePolicy.Siblings => Version.None,
        _ => shard.Promises.RestartBound,
    };

    /// <summary>
    /// Applies a write that skipped the quorum read (<see cref="Paxos.LastWriter"/>), unless this
    /// replica has something newer than the sender's previous write.
    /// </summary>
    private bool TryLastWriterUpdate(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!FollowMessage.TryRead(message.Body, out FollowMessage follow) || !IsReplicated(follow.Write.Keyspace))
            return false;
        RowView delta = follow.Write.Delta;
        shard.Clock.Observe(delta.MaxVersion);
        var key = new RecordKey(follow.Write.Keyspace, message.Partition, follow.Write.Key);
        FindOutcome found = shard.Rows.Read(
            key, finished, shard.Outbox, out RowView row, out RecordView record, out ColdRead? cold);
        Version newest = NewestFor(key, row);
        if (found == FindOutcome.Cold)
            AnswerApplied(
                from, message, follow.Write.Operation,
                new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold));
        else if (found == FindOutcome.Damaged)
            AnswerApplied(from, message, follow.Write.Operation, shard.ApplyReplicated(key, delta, finished));
        else if (newest > follow.BaseVersion && row.MaxVersion != delta.MaxVersion)
            RefuseOutdated(from, message, follow.Write.Operation, key, delta.MaxVersion, newest);
        else
            AnswerApplied(
                from, message, follow.Write.Operation,
                shard.Rows.ApplyReplicated(key, delta, row, record.Location, shard.Outbox));
        return true;
    }

    /// <summary>Refuses a write because this replica has a newer row or promise than the write builds on.</summary>
    private void RefuseOutdated(
        ushort from, in PeerMessage message, ulong operation, in RecordKey key, Version written, Version newest)
    {
        shard.OnWriteRefused(key, Version.Max(written, newest));
        Answer(from, message, ReplyTo(message, operation, WriteStatus.Promised, newest));
    }

    /// <summary>
    /// The version that a write must be based on if it skips the quorum read. Expiry and eviction remove a value
    /// without changing its version, so the next version is returned then, to reject writes based on that value.
    /// </summary>
    private Version NewestFor(in RecordKey key, in RowView row) =>
        Version.Max(
            Version.Max(shard.Promises.MinUpdateVersion(key), GcFence.Of(key.Partition)),
            LocalRows.MayBeExpiredOrEvicted(row) ? row.MaxVersion.Next : row.MaxVersion);

    /// <summary>
    /// Applies a write that is sent as a difference from the previous row, which this replica may lack.
    /// </summary>
    private bool TryEdit(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!EditMessage.TryRead(message.Body, out EditMessage edit) || !IsReplicated(edit.Keyspace))
            return false;
        shard.Clock.Observe(edit.Version);
        var key = new RecordKey(edit.Keyspace, message.Partition, edit.Key);
        FindOutcome found = shard.Rows.Read(
            key, finished, shard.Outbox, out RowView row, out RecordView record, out ColdRead? cold,
            forRangeUpdate: edit.IsLarge);
        Version newest = edit.IsPromised ? Version.Max(MinWriteVersion(key), GcFence.Of(key.Partition)) : NewestFor(key, row);
        if (found == FindOutcome.Cold)
            AnswerApplied(from, message, edit.Operation, new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold));
        else if (newest > (edit.IsPromised ? edit.Version : edit.BaseVersion) && row.MaxVersion != edit.Version)
            RefuseOutdated(from, message, edit.Operation, key, edit.Version, newest);
        else if (row.Large is not null && row.MaxVersion == edit.Version)
            // A repair has already delivered this version.
            AnswerWrite(from, message, edit.Operation, new ApplyResult(ApplyOutcome.Applied, true, row.MaxVersion, false, null));
        else if (row.MaxVersion < edit.Version && PromiseFence.IsBelowBound(key, edit.Version, out Version bound))
            AnswerPromiseExpired(from, message, edit.Operation, bound);
        else if (edit.TryApplyTo(row, _edited, out RowView delta))
            AnswerApplied(
                from, message, edit.Operation,
                shard.Rows.ApplyReplicated(key, delta, row, record.Location, shard.Outbox));
        else if (!TryWaitForBase(from, message, key))
            AskForFullRow(from, message, edit, row.MaxVersion);
        return true;
    }

    /// <summary>
    /// Parks a message while a newer row of its key is on its way: its chunks are being fetched from the sender, or an
    /// earlier edit waits for storage. Otherwise later edits would be lost, and the replica would have to fetch the row
    /// again.
    /// </summary>
    private bool TryWaitForBase(ushort from, in PeerMessage message, in RecordKey key) =>
        (shard.Chunks.IsFetching(key, from) || StalledEdits.ContainsKey(Promises.DbKeyHashOf(key)))
        && ParkedCount < shard.Options.ParkedMessagesMax / 2
        && TryPark(from, message, null);

    /// <summary>
    /// Answers an edit that cannot be applied by asking for the entire row. The coordinator ignores that answer if it
    /// already has its quorum, so a large row is also requested in a separate, rate-limited message. Active-active
    /// databases get a higher limit, and also request rows that are not chunked, because their reads stay in one data
    /// center and would not repair the row.
    /// </summary>
    private void AskForFullRow(ushort from, in PeerMessage message, in EditMessage edit, Version localVersion)
    {
        Answer(from, message, ReplyTo(message, edit.Operation, WriteStatus.NeedsFullRow, localVersion));
        var key = new RecordKey(edit.Keyspace, message.Partition, edit.Key);
        shard.OnWriteRefused(key, edit.Version);
        if (!edit.IsLarge || shard.Chunks.IsFetching(key, from))
            return;
        if (shard.Now.MonotonicMicros >= _nextRowRequestMicros)
        {
            _nextRowRequestMicros = shard.Deadline(RowRequestIntervalMs);
            _wanted.Clear();
        }
        bool isUrgent = shard.Conflicts.IsActiveActive(edit.Keyspace) && localVersion < edit.Version;
        if (_wanted.Count < (isUrgent ? UrgentRowsMax : 1) && _wanted.Add(Promises.DbKeyHashOf(key)))
            RequestRow(from, key, onlyIfChunked: !isUrgent);
    }

    /// <summary>Asks a peer to send its row as an ordinary write. Older releases send only chunked rows.</summary>
    public void RequestRow(ushort node, in RecordKey key, bool onlyIfChunked)
    {
        PeerBuffer to = shard.Outbox.Immediate(node);
        ByteWriter body = to.Begin(PeerMessageKind.RowWanted, key.Partition);
        ReadMessage.WriteBody(body, HintMessage.NoReplyWanted, key.Keyspace, wantsData: onlyIfChunked, key.Key);
        to.End();
    }

    /// <summary>Sends a local row to a peer that lacks it. No answer is expected.</summary>
    public void SendRow(ushort node, in RecordKey key, in RowView row)
    {
        if (row.IsAbsent || !shard.IsInSync(key.Partition))
            return;
        PeerBuffer to = shard.Outbox.Immediate(node);
        WriteMessage.Write(
            to, key.Partition, HintMessage.NoReplyWanted, key.Keyspace, key.Key, row.MaxVersion, row.Encoded);
    }

    /// <summary>
    /// Answers a peer's request for an entire row. The row is sent in order with this node's edits, so that the peer
    /// can apply the next edit to it.
    /// </summary>
    private bool TrySendRow(ushort from, in PeerMessage message)
    {
        if (!ReadMessage.TryRead(message.Body, out ReadMessage read) || !IsReplicated(read.Keyspace))
            return false;
        var key = new RecordKey(read.Keyspace, message.Partition, read.Key);
        FindOutcome found = shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _);
        if (found == FindOutcome.Found && (row.IsChunked || !read.WantsData))
            SendRow(from, key, row);
        return true;
    }

    private void AnswerApplied(ushort from, in PeerMessage message, ulong operation, in ApplyResult applied)
    {
        if (applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled)
        {
            if (!TryPark(from, message, applied.Cold, isStalled: applied.Outcome == ApplyOutcome.Stalled))
                Answer(from, message, new WriteReply(operation, WriteStatus.Refused, IsInSync: false, Version.None));
            return;
        }
        AnswerWrite(from, message, operation, applied);
    }

    private void AnswerWrite(ushort from, in PeerMessage message, ulong operation, in ApplyResult applied)
    {
        WriteStatus status = applied.Outcome == ApplyOutcome.RejectedByPromise ? WriteStatus.Promised
            : applied.Outcome != ApplyOutcome.Applied ? WriteStatus.Refused
            : applied.IncludesWrite ? WriteStatus.Applied
            : WriteStatus.Superseded;
        if (status == WriteStatus.Promised && TryKeyOf(message, out RecordKey key, out _))
            shard.OnWriteRefused(key, applied.Winner);
        Answer(from, message, ReplyTo(message, operation, status, applied.Winner));
    }

    private void AnswerPromiseExpired(ushort from, in PeerMessage message, ulong operation, Version bound) =>
        Answer(
            from, message, ReplyTo(message, operation, WriteStatus.Promised, bound) with { IsPromiseExpired = true });

    private void Answer(ushort from, in PeerMessage message, in WriteReply reply)
    {
        if (reply.Operation != HintMessage.NoReplyWanted)
            reply.Write(shard.Outbox.WhenDurable(from), message.Partition);
    }

    /// <summary>
    /// Acts as the relay of a write (<see cref="Quorum.Relays"/>). It forwards the write first, so that local
    /// storage cannot delay the other replicas, and then applies it.
    /// </summary>
    private bool TryRelay(ushort from, in PeerMessage message)
    {
        if (!RelayMessage.TryRead(message.Body, out RelayMessage relay))
            return false;
        for (int index = 0; index < relay.Count; index++)
        {
            ushort node = relay.NodeAt(index);
            if (node != shard.View.Self && shard.View.Map!.IsMember(message.Partition, node) && shard.View.IsUp(node))
                PassedWriteMessage.Write(shard.Outbox.Immediate(node), message.Partition, from, relay.WriteBody);
        }
        return TryWrite(from, new PeerMessage(PeerMessageKind.Write, message.Partition, message.Epoch, relay.WriteBody), null);
    }

    private bool TryRead(ushort from, in PeerMessage message, ColdRead? finished) =>
        ReadMessage.TryRead(message.Body, out ReadMessage read) && TryRead(from, message, read, default, finished);

    /// <summary>
    /// Gives a promise and answers the read. A replica that is catching up promises too, because it may count toward a
    /// quorum while its partition is moving to this node.
    /// </summary>
    private bool TryPromise(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!PromiseMessage.TryRead(message.Body, out PromiseMessage promise) || !IsReplicated(promise.Read.Keyspace))
            return false;
        ReadMessage read = promise.Read;
        shard.Clock.Observe(promise.Stamp);
        var key = new RecordKey(read.Keyspace, message.Partition, read.Key);
        if (read.IsStarving)
            shard.StarvedKeys.Add(Promises.DbKeyHashOf(key));
        if (!LegacyBatches.IsEmpty && LegacyBatches.BlocksPromise(Promises.DbKeyHashOf(key), promise.RequestId)
            && TryDefer(from, message, key))
            return true;
        if (shard.OneRound.ProposerOf(key)?.TryDeferPromise(from, message) == true)
            return true;
        if (TryWaitForBase(from, message, key))
            return true;
        switch (shard.Promises.Give(key, promise.Stamp, finished, shard.Outbox, out ColdRead? cold))
        {
            case PromiseOutcome.Given:
                if (read.AsksToVouch)
                    shard.PeerContacts.Vouch(key);
                return TryRead(from, message, read, promise, finished);
            case PromiseOutcome.Preempted:
                ReadReply.WriteFailure(
                    shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Preempted, isInSync: true,
                    shard.Promises.MinUpdateVersion(key));
                return true;
            default:
                if (!TryPark(from, message, cold))
                    ReadReply.WriteFailure(
                        shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Refused,
                        isInSync: false);
                return true;
        }
    }

    /// <summary>Answers a read.</summary>
    /// <param name="from">The coordinator.</param>
    /// <param name="message">The message that contains the read.</param>
    /// <param name="read">The decoded read.</param>
    /// <param name="promise">
    /// The promise that came with it, or the default for a plain read. The read fails if the row is at least as new, or
    /// if the request has already been applied.
    /// </param>
    /// <param name="finished">The disk read that the message waited for.</param>
    private bool TryRead(ushort from, in PeerMessage message, in ReadMessage read, in PromiseMessage promise, ColdRead? finished)
    {
        if (!IsReplicated(read.Keyspace))
            return false;
        var key = new RecordKey(read.Keyspace, message.Partition, read.Key);
        // A request for the data is never deferred: its sender has already seen the digest, or is repairing a replica.
        if (promise.Stamp.IsNone && !read.WantsData && !LegacyBatches.IsEmpty
            && LegacyBatches.BlocksRead(Promises.DbKeyHashOf(key)) && TryDefer(from, message, key))
            return true;
        FindOutcome outcome = shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out ColdRead? cold);
        if (outcome == FindOutcome.Cold)
        {
            if (!TryPark(from, message, cold))
                ReadReply.WriteFailure(
                    shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Refused,
                    isInSync: false);
            return true;
        }
        if (outcome == FindOutcome.Damaged)
        {
            shard.OnDamagedRecord(message.Partition);
            ReadReply.WriteFailure(
                shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Damaged, isInSync: false);
            return true;
        }
        if ((read.Watermarks is { } requester
                && !GcFence.MayAnswer(from, message.Partition, requester, hasRecord: outcome == FindOutcome.Found))
            || (!read.WantsData && !shard.PeerContacts.TryVouch(from, key, row)))
        {
            ReadReply.WriteFailure(
                shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Refused, isInSync: false);
            return true;
        }
        if (!read.WantsData && promise.Stamp.IsNone && row.HasValue)
            shard.Store.Cache.CountUse(key.Hash);
        bool mayHaveForgotten = read.ChecksFlush
            && shard.FlushWatermarks.WasFlushedSince(read.Keyspace, message.Partition, promise.RequestId)
            && !RowRequestIds.TryFind(row.RequestIds, promise.RequestId, out _);
        mayHaveForgotten |= read.ChecksFlush && shard.ReplacedRequests.PredatesStart(promise.RequestId)
            && shard.ReplacedRequests.MayBeMissingFromRow(message.Partition, row, promise.RequestId, read.IsRetry);
        // If this is a retry whose earlier attempt was applied and then overwritten, send the saved reply. An empty
        // reply means that the outcome is unknown. This check must follow the read, because reading a row that FLUSHDB
        // has deleted saves its request IDs in ReplacedRequests.
        if (shard.ReplacedRequests.TryFind(key, row, promise.RequestId, out byte[] answer) || mayHaveForgotten
            || TryFindAttempt(key, promise.RequestId, read.OutcomeSince, row, out answer))
            AnswerAlreadyApplied(from, key, promise, row, answer);
        else if (!promise.Stamp.IsNone && row.MaxVersion >= promise.Stamp)
            ReadReply.WriteFailure(
                shard.Outbox.WhenDurable(from), message.Partition, read.Operation, ReadStatus.Preempted, isInSync: true,
                row.MaxVersion);
        else
            ReadReply.Write(
                BufferForRead(from, promise), message.Partition, read.Operation, shard.IsInSync(message.Partition),
                read.WantsData, row, shard.IsLocallyInSync(message.Partition));
        return true;
    }

    /// <summary>The answer to a plain read of a durable row overtakes the acknowledgments of other keys.</summary>
    private PeerBuffer BufferForRead(ushort to, in PromiseMessage promise) =>
        promise.Stamp.IsNone && shard.MayAnswerReadAtOnce ? shard.Outbox.Immediate(to) : shard.Outbox.WhenDurable(to);

    private void AnswerAlreadyApplied(
        ushort to, in RecordKey key, in PromiseMessage promise, in RowView row, byte[] answer)
    {
        Version since = promise.Read.OutcomeSince;
        RequestId id = promise.RequestId;
        PeerBuffer buffer = shard.Outbox.WhenDurable(to);
        if (since.IsNone)
        {
            ReadReply.WriteAlreadyApplied(buffer, key.Partition, promise.Read.Operation, answer);
            return;
        }
        if (MayHaveStoredWhileCatchingUp(key, row, id))
            answer = [];
        bool isInRow = row.BaseVersion == since || RowRequestIds.TryFind(row.RequestIds, id, out _);
        ReplicaSet absent = shard.ReplacedWrites.PredatesStart(since) // an earlier process may have heard from them
            ? ReplicaSet.Empty
            : shard.PeerContacts.AbsentReplicasFor(key, id, since);
        ReadReply.WriteAlreadyApplied(
            buffer, key.Partition, promise.Read.Operation, answer, absent,
            includingRow: isInRow ? row.MaxVersion : Version.None,
            shard.ReplacedRequests.HasSuccessor(key, row, id), shard.ReplacedRequests.WaivedFor(key, id, answer));
        if (absent.IsEmpty || isInRow || answer.Length == 0)
            return; // no check relies on this answer to ignore a replica
        shard.ReplacedRequests.Waive(key, id, answer, absent);
        foreach (int replica in absent)
            shard.PeerContacts.OnIgnored(shard.View.Map!.MembersOf(key.Partition)[replica], key);
    }

    /// <summary>
    /// Whether this replica's attempt of a request must not count toward a quorum, because a newer row that the replica
    /// had lost might have superseded it. The new replicas of a moving partition have lost nothing.
    /// </summary>
    public bool MayHaveStoredWhileCatchingUp(in RecordKey key, in RowView row, RequestId id) =>
        shard.IsReplicaOf(key.Partition)
        && (shard.Rows.IsCatchingUp(key) || shard.ReplacedRequests.WasReplacedWhileCatchingUp(key, row, id));

    private bool TryHint(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!HintMessage.TryRead(message.Body, out HintMessage hint) || !IsReplicated(hint.Keyspace))
            return false;
        HintResult taken = shard.Hints.Accept(hint, message.Partition, finished);
        if (taken.Waits && TryPark(from, message, taken.Cold))
            return true;
        if (hint.Operation != HintMessage.NoReplyWanted)
            new HintReply(hint.Operation, hint.Target, taken.Status, taken.Winner)
                .Write(shard.Outbox.WhenDurable(from), message.Partition);
        return true;
    }

    private bool TryScan(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!ScanMessage.TryRead(message.Body, out ScanMessage scan) || !IsReplicated(scan.Keyspace))
            return false;
        // A listing also says which keys are missing, so it is fenced like the read of a key without a record.
        if (scan.Watermarks is { } requester
            && !GcFence.MayAnswer(from, message.Partition, requester, hasRecord: false))
        {
            RefuseScan(from, message.Partition, scan.Operation);
            return true;
        }
        _scan.Pattern = scan.Pattern is null ? null : new GlobPattern(scan.Pattern);
        _scan.Use = scan.StartUse;
        ScanOutcome outcome = _scan.Run(scan.Keyspace, message.Partition, scan.From, scan.Budget, finished, out ColdRead? cold);
        _scan.Pattern = null; // repair shares the object
        _scan.Use = null;
        if (outcome == ScanOutcome.Cold)
        {
            if (!TryPark(from, message, cold))
                RefuseScan(from, message.Partition, scan.Operation);
            return true;
        }
        ScanReply.Write(
            shard.Outbox.WhenDurable(from), message.Partition, scan.Operation, ReadStatus.Answered,
            shard.IsInSync(message.Partition),
            _scan.End, shard.FlushWatermarks.Of(scan.Keyspace, message.Partition).Version, _scan.Count, _scan.Entries,
            shard.IsLocallyInSync(message.Partition), _scan.UsesStarts);
        return true;
    }

    private void RefuseScan(ushort to, ushort partition, ulong operation) => ScanReply.Write(
        shard.Outbox.WhenDurable(to), partition, operation, ReadStatus.Refused, isInSync: false, 0, Version.None, 0,
        default);

    private bool TryList(ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!ListMessage.TryRead(message.Body, out ListMessage list) || !IsReplicated(list.Keyspace))
            return false;
        shard.Tombstones.Rejoins.OnPeerListing(message.Partition, from);
        ScanOutcome outcome = _scan.Run(
            list.Keyspace, message.Partition, list.From, list.To, list.Budget, finished, out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
        {
            // The sender's repair exchange retries if it gets no answer.
            TryPark(from, message, cold);
            return true;
        }
        _scan.CopyTo(_listing);
        ByteWriter body = ListReply.Begin(
            shard.Outbox.WhenDurable(from), message.Partition, list.Operation, ReadStatus.Answered,
            shard.IsInSync(message.Partition), _scan.End, shard.IsLocallyInSync(message.Partition));
        _listing.Encode(body);
        shard.Outbox.WhenDurable(from).End();
        return true;
    }

    private bool TryTreeRoots(ushort from, in PeerMessage message)
    {
        if (!TreeRootsMessage.TryRead(message.Body, out TreeRootsMessage roots))
            return false;
        // The watermarks must be in the log before other nodes act on them.
        PeerBuffer to = shard.Outbox.WhenDurable(from);
        shard.Outbox.RequireDurable(shard.GcWatermarks.EndOffset);
        ByteWriter body = TreeRootsReply.Begin(
            to, message.Partition, roots, shard.IsInSync(message.Partition), shard.GcWatermarks.Of(message.Partition),
            shard.IsLocallyInSync(message.Partition));
        if (roots.WantsPromises)
        {
            body.WriteVersion(shard.Promises.Highest(message.Partition));
            GcFence.OnPeerCatchUp(message.Partition, from);
        }
        for (int index = 0; index < RowTrees.KeyspaceCount; index++)
        {
            byte keyspace = RowTrees.KeyspaceAt(index);
            bool isBuilt = shard.Trees.TryGetTree(keyspace, message.Partition, out MerkleTree? tree);
            if (!isBuilt || tree is not null)
                PeerRoot.Write(body, keyspace, tree);
        }
        to.End();
        return true;
    }

    private bool TryTreeNodes(ushort from, in PeerMessage message)
    {
        if (!TreeNodesMessage.TryRead(message.Body, out TreeNodesMessage nodes) || !IsReplicated(nodes.Keyspace))
            return false;
        _hashes.Clear();
        bool answered = shard.Trees.TryGetTree(nodes.Keyspace, message.Partition, out MerkleTree? tree)
            && TreeDescent.TryAnswer(tree, nodes.Level, nodes.Nodes, _hashes);
        TreeNodesReply.Write(
            shard.Outbox.Immediate(from), message.Partition, nodes.Operation, answered,
            answered ? _hashes.Written : default);
        return true;
    }

    private bool TryWatermark(ushort from, in PeerMessage message)
    {
        if (!WatermarkMessage.TryRead(message.Body, out WatermarkMessage watermark) || !shard.View.IsFormed)
            return false;
        shard.Tombstones.Participant.OnMessage(from, watermark, message.Partition);
        return true;
    }

    /// <summary>
    /// Defers a message until the key's write batch has finished. If that takes long, the sender asks other replicas.
    /// </summary>
    private bool TryDefer(ushort from, in PeerMessage message, in RecordKey key)
    {
        if (ParkedCount < shard.Options.ParkedMessagesMax)
        {
            ParkedCount++;
            LegacyBatches.Defer(Promises.DbKeyHashOf(key), new ParkedMessage(shard, from, message));
        }
        return true;
    }

    /// <summary>
    /// Parks a message until a disk read finishes, or until the next tick if there is none. Returns false if too many
    /// messages are waiting.
    /// </summary>
    public bool TryPark(ushort from, in PeerMessage message, ColdRead? cold, bool isStalled = false)
    {
        ChunkFetch? transfer = cold is null
            && message.Kind is PeerMessageKind.Write or PeerMessageKind.Edit or PeerMessageKind.Follow
            && TryKeyOf(message, out RecordKey key, out _) ? shard.Chunks.TransferOf(key, from) : null;
        if (ParkedCount >= shard.Options.ParkedMessagesMax || transfer?.TryAddWaiter(message.Body.Length) == false)
            return false;
        ParkedCount++;
        ulong? stalledKeyHash = null;
        if (isStalled && message.Kind == PeerMessageKind.Edit && TryKeyOf(message, out RecordKey edited, out _))
        {
            stalledKeyHash = Promises.DbKeyHashOf(edited);
            StalledEdits[stalledKeyHash.Value] = StalledEdits.GetValueOrDefault(stalledKeyHash.Value) + 1;
        }
        var parked = new ParkedMessage(shard, from, message) { Transfer = transfer, StalledKeyHash = stalledKeyHash };
        shard.Park(parked, cold);
        return true;
    }
}
