using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos.OneRound;

/// <summary>
/// The diff of a large row that a <see cref="OneRoundOperation"/> (a Paxos update in one round trip) proposes. It is a
/// copy, because the row reuses its <see cref="LargeEdit"/> for the next command. The coordinator later applies it in
/// the same way as its peers. The base (<c>basis</c>) is the version that the diff was computed from.
/// </summary>
internal sealed class ProposedEdit(LargeEdit edit, Version basis, Version version)
{
    private readonly byte[] _difference = edit.Difference.ToArray();
    private readonly uint _checksum = edit.Row.Checksum;

    public int Bytes => _difference.Length;

    public void WriteProposal(PeerBuffer to, in RecordKey key, ulong operation) =>
        Write(to, key, operation, PeerMessageKind.EditProposal);

    /// <summary>
    /// Encodes an edit that a peer has already accepted as an ordinary replicated write, for a replica that was not
    /// asked to vote on it.
    /// </summary>
    public void WriteAccepted(PeerBuffer to, in RecordKey key, ulong operation) =>
        Write(to, key, operation, PeerMessageKind.Edit);

    public ApplyResult Apply(ShardForPaxos shard, in RecordKey key, ColdRead? finished) =>
        Apply(shard, key, EditMessage.OfLargeRow(version, _difference, basis, _checksum), finished);

    /// <summary>
    /// Stores an edit if the local row is its base. If the local row is newer than the edit, the edit is dropped and
    /// counts as applied and then overwritten.
    /// </summary>
    public static ApplyResult Apply(ShardForPaxos shard, in RecordKey key, in EditMessage message, ColdRead? finished)
    {
        FindOutcome found = shard.Rows.Read(
            key, finished, shard.Outbox, out RowView row, out RecordView record, out ColdRead? cold, forRangeUpdate: true);
        if (found == FindOutcome.Cold) // the row must be read from disk first
            return new ApplyResult(ApplyOutcome.Cold, false, Version.None, false, cold);
        if (found == FindOutcome.Damaged)
        {
            shard.OnDamagedRecord(key.Partition);
            return new ApplyResult(ApplyOutcome.LacksBase, false, Version.None, true, null);
        }
        if (row.MaxVersion >= message.Version)
        {
            bool wasRepaired = row.MaxVersion == message.Version && row.HasValue; // a repair delivered it first
            return new ApplyResult(ApplyOutcome.Applied, wasRepaired, row.MaxVersion, false, null);
        }
        return row.HasValue && message.TryApplyTo(row, shard.OneRound.Row, out RowView edited)
            ? shard.Rows.ApplyReplicated(key, edited, row, record.Location, shard.Outbox)
            : new ApplyResult(ApplyOutcome.LacksBase, false, row.MaxVersion, false, null);
    }

    private void Write(PeerBuffer to, in RecordKey key, ulong operation, PeerMessageKind kind) => EditMessage.WriteTo(
        to, key.Partition, operation, key.Keyspace, key.Key, version, _difference, basis, _checksum, isLarge: true,
        isPromised: true, kind);
}
