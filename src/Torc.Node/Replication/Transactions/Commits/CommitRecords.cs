// The acceptor's side of commit records. A commit record decides, with single-decree Paxos, whether a write batch
// commits. Its state is two empty rows in the system keyspace of one partition, which carry their information in their
// versions:
//
//   name     | 0 | 'p' (promised) or 'a' (accepted) | actor u64 | record u32 |
//   version  | the batch's sequence number | the proposal |
//
// "actor" identifies the coordinator's process, and "record" is the number of one of its reusable commit records.
//
// Rows merge by their greatest version, so repair, moves and backups carry commit records like any other data. Repair
// may copy an accepted proposal to a replica that has promised a higher ballot. That is safe, because a proposer never
// counts such a copy as an acceptance, and every proposal above a chosen one has the chosen outcome.

using System.Buffers.Binary;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

internal sealed class CommitRecords(ShardForCommits shard)
{
    private const int NameBytes = 14;
    private const byte Promised = (byte)'p', Accepted = (byte)'a';

    /// <summary>The name of the row that holds a record's accepted proposal.</summary>
    public static byte[] AcceptedNameOf(BatchId batch) => KeyOf(batch, Accepted, new byte[NameBytes]).Key.ToArray();

    /// <summary>Returns false if a system row is not part of a commit record.</summary>
    public static bool TryParseName(ReadOnlySpan<byte> name, out RecordSeries series)
    {
        series = default;
        if (name is not [0, Promised or Accepted, ..] || name.Length != NameBytes)
            return false;
        var from = new ByteReader(name[2..]);
        series = new BatchId(from.ReadUInt64(), from.ReadUInt32(), RecordPartition: 0, Sequence: 0).Series;
        return true;
    }

    public void OnBallot(ushort from, in BallotMessage request) => new Acceptor(shard, from, request).Resume(null);

    /// <summary>Accepts the coordinator's commit, if that is possible without waiting.</summary>
    public bool TryCommit(BatchId batch, ulong epoch)
    {
        var request = new BallotMessage(batch, batch.Shard, IsAccept: true, epoch, Proposals.CommitAtBallotZero);
        return shard.OwnsPartition(batch.RecordPartition) && shard.IsInSync(batch.RecordPartition)
            && new Acceptor(shard, batch.Node, request).TryAnswer(out BallotReply reply, out _) && reply.IsGranted;
    }

    private static RecordKey KeyOf(BatchId batch, byte row, Span<byte> name)
    {
        name[0] = 0;
        name[1] = row;
        BinaryPrimitives.WriteUInt64LittleEndian(name[2..], batch.Actor);
        BinaryPrimitives.WriteUInt32LittleEndian(name[(2 + sizeof(ulong))..], batch.Record);
        return new RecordKey(KeyspaceSettings.SystemId, batch.RecordPartition, name);
    }

    /// <summary>One request, which may have to wait for both rows to be read from disk.</summary>
    private sealed class Acceptor(ShardForCommits shard, ushort from, BallotMessage request) : IResumable
    {
        private readonly long _deadlineMicros = shard.Deadline(shard.Options.OperationTimeoutMs);
        private ColdRead? _promisedRead, _acceptedRead;

        public void Resume(ColdRead? finished)
        {
            if (TryAnswer(out BallotReply reply, out ColdRead? cold))
            {
                reply.Write(shard.Commits.Links.BeginReply(from, PeerMessageKind.BallotReply, request.Shard));
                shard.Commits.Links.End();
            }
            else if (shard.Now.MonotonicMicros < _deadlineMicros)
            {
                shard.Park(this, cold);
            }
        }

        public bool TryAnswer(out BallotReply reply, out ColdRead? cold)
        {
            ushort partition = request.Batch.RecordPartition;
            reply = new BallotReply(request, IsGranted: false, IsInSync: false, Version.None, Version.None, []);
            cold = null;
            if (!shard.Placement.HasSameEpoch(from, partition, request.Epoch) || !shard.IsMemberOf(partition))
                return true;
            if (shard.Commits.Ended.IsFinished(request.Batch.Series))
            {
                // Answer as if a later batch had reused the record, instead of creating its rows again.
                reply = reply with { Promised = new Version(request.Batch.Sequence + 1, 0) };
                return true;
            }
            if (!TryRead(Promised, ref _promisedRead, out Version promised, out cold)
                || !TryRead(Accepted, ref _acceptedRead, out Version accepted, out cold))
                return false;
            var asked = new Version(request.Batch.Sequence, request.Proposal);
            Version highest = Version.Max(promised, accepted);
            bool isGranted = request.IsAccept ? asked >= highest : asked > highest;
            if (isGranted && !TryWrite(asked))
                return false;
            // Nodes that are catching up from this replica may have lost their logs, and with them their promises and
            // acceptances, which the proposer must know.
            ServedCatchUp[] catchUps = shard.Commits.ServedCatchUps.Of([partition]);
            // A replica that was only left out of a GC watermark has all its records. It must count, because its
            // catch-up may be waiting for a key that this batch has locked.
            bool counts = shard.IsInSync(partition) || shard.WasOnlyLeftOut(partition);
            reply = new BallotReply(request, isGranted, counts, promised, accepted, catchUps);
            return true;
        }

        private bool TryRead(byte name, ref ColdRead? read, out Version version, out ColdRead? cold)
        {
            RecordKey key = KeyOf(request.Batch, name, stackalloc byte[NameBytes]);
            FindOutcome found = shard.Rows.Read(key, read, shard.Outbox, out RowView row, out cold);
            if (found == FindOutcome.Damaged)
                shard.OnDamagedRecord(key.Partition);
            version = found == FindOutcome.Found ? row.MaxVersion : Version.None;
            read = cold ?? read;
            return found != FindOutcome.Cold;
        }

        /// <summary>
        /// Stores a promise or an acceptance. It may use the store's reserved space, because keys stay locked until the
        /// record is written.
        /// </summary>
        private bool TryWrite(Version version)
        {
            RecordKey key = KeyOf(request.Batch, request.IsAccept ? Accepted : Promised, stackalloc byte[NameBytes]);
            shard.ScratchRow.Clear();
            RowWriter.String(shard.ScratchRow, version, default, expiryMs: 0);
            if (!RowView.TryDecode(version, shard.ScratchRow.Written, out RowView row))
                return false;
            shard.Store.ReservedSpace.IsUsingReservation = true;
            ApplyResult applied = shard.ApplyReplicated(key, row, request.IsAccept ? _acceptedRead : _promisedRead);
            shard.Store.ReservedSpace.IsUsingReservation = false;
            return applied.Outcome == ApplyOutcome.Applied;
        }
    }
}
