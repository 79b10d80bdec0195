using Torc.Core.Replication;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Connection;

/// <summary>A check for a node, sent while the partition's replicas were those of the given epoch.</summary>
internal readonly record struct SentCheck(ushort Node, ReplicaCheck Check, ulong Epoch);

/// <summary>
/// Counts the replicas that have a connection's writes in one range of rows, and decides what to ask them next.
/// </summary>
/// <remarks>
/// Every replica first reports its digest of the rows. A replica <b>covers</b> itself, each replica with the same
/// digest, and each replica from which it has then pulled the rows. Each write is on at least
/// <see cref="WrittenKeys.Copies"/> replicas, so a replica that leaves fewer than that uncovered has all the writes.
/// </remarks>
internal sealed class RangeConfirmation(RowRange range, WrittenKeys writes, bool needsSync)
{
    private ushort[] _replicas = [];
    private ulong[] _digests = [];
    private ReplicaSet[] _covered = [];
    private ReplicaSet _described, _durable, _busy, _failed;
    private ulong? _epoch;

    public RowRange Range => range;

    public WrittenKeys Writes => writes;

    /// <summary>The number of replicas that are known to have the writes. It never falls.</summary>
    public int Copies { get; private set; }

    /// <summary>Allows new checks of the replicas whose last check has failed.</summary>
    public void ForgetFailures() => _failed = ReplicaSet.Empty;

    /// <summary>Returns a check that can be sent now, or null. A replica gets one check at a time.</summary>
    public SentCheck? TakeNextCheck(ClusterView view)
    {
        if (_epoch != view.Map!.EpochOf(range.Partition))
            StartOver(view);
        foreach (int replica in ReplicaSet.FirstN(_replicas.Length).Except(_busy).Except(_failed))
        {
            ushort? source = _described.Contains(replica) ? SourceFor(replica, view) : null;
            if (!view.IsUp(_replicas[replica]) || (_described.Contains(replica) && source is null))
                continue;
            _busy = _busy.With(replica);
            return new SentCheck(_replicas[replica], new ReplicaCheck(range, source, needsSync), _epoch!.Value);
        }
        return null;
    }

    public void OnReply(in SentCheck sent, ReadOnlySpan<byte> reply, ClusterView view)
    {
        if (sent.Epoch != _epoch)
            return;
        int replica = Array.IndexOf(_replicas, sent.Node);
        _busy = _busy.Without(replica);
        if (reply[0] != '*')
        {
            _failed = _failed.With(replica);
            return;
        }
        var reader = new ReplyReader(reply);
        reader.ArrayHeader();
        _durable = reader.BulkNumber() != 0 ? _durable.With(replica) : _durable.Without(replica);
        if (sent.Check.Source is { } source)
            _covered[replica] = _covered[replica].With(Array.IndexOf(_replicas, source));
        else
            OnDescribed(replica, reader.BulkNumber());
        Recount(view);
    }

    /// <summary>Counts again, because a replica that has gone down may no longer have to be covered.</summary>
    public void Recount(ClusterView view)
    {
        int copies = 0;
        foreach (int replica in _durable)
            copies += HasWrites(replica, view) ? 1 : 0;
        Copies = Math.Max(Copies, copies);
    }

    private void StartOver(ClusterView view)
    {
        _epoch = view.Map!.EpochOf(range.Partition);
        _replicas = view.Map.ReplicasOf(range.Partition).ToArray();
        _digests = new ulong[_replicas.Length];
        _covered = new ReplicaSet[_replicas.Length];
        _described = _durable = _busy = _failed = ReplicaSet.Empty;
    }

    private void OnDescribed(int replica, ulong digest)
    {
        _digests[replica] = digest;
        _described = _described.With(replica);
        foreach (int other in _described)
        {
            if (other != replica && (digest == 0 || digest != _digests[other]))
                continue;
            _covered[replica] = _covered[replica].With(other);
            _covered[other] = _covered[other].With(replica);
        }
    }

    /// <summary>
    /// A source must have reported its digest, because until then a committed transaction may be only prepared there.
    /// </summary>
    private ushort? SourceFor(int replica, ClusterView view)
    {
        if (!_durable.Contains(replica) || HasWrites(replica, view))
            return null;
        foreach (int source in UncoveredBy(replica, view).And(_described))
        {
            if (view.IsUp(_replicas[source]))
                return _replicas[source];
        }
        return null;
    }

    /// <summary>
    /// The replicas that may have writes which the given replica lacks. That includes a replica that was down when a
    /// write was sent, because it may have returned in time to coordinate the write.
    /// </summary>
    private ReplicaSet UncoveredBy(int replica, ClusterView view)
    {
        ReplicaSet uncovered = ReplicaSet.Empty;
        foreach (int other in ReplicaSet.FirstN(_replicas.Length).Except(_covered[replica]))
        {
            if (writes.MayBeOn(_replicas[other]) || CanAnswer(other, view))
                uncovered = uncovered.With(other);
        }
        return uncovered;
    }

    /// <summary>
    /// No replica that can answer is left out if a write's copies may be elsewhere than its level suggests: in hints on
    /// spare nodes, or in other data centers.
    /// </summary>
    private bool MustBeCovered(int replica, ClusterView view) =>
        (view.Map!.Nodes.Count > _replicas.Length || writes.HasLocalLevel) && CanAnswer(replica, view);

    private bool CanAnswer(int replica, ClusterView view) =>
        view.IsUp(_replicas[replica]) && view.IsPeerInSync(_replicas[replica], range.Partition);

    private bool HasWrites(int replica, ClusterView view)
    {
        ReplicaSet uncovered = UncoveredBy(replica, view);
        foreach (int other in uncovered)
        {
            if (MustBeCovered(other, view))
                return false;
        }
        return uncovered.Count < writes.Copies;
    }
}
