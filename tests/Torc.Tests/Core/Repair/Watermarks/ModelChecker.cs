using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// Knows every write and every collected tombstone of a <see cref="WatermarkModel"/>, and checks that no deleted value
/// comes back and that no acknowledged write is lost.
/// </summary>
internal sealed class ModelChecker
{
    private readonly (ulong Version, ulong Watermark)[] _collected = new (ulong, ulong)[ModelNode.Keys];

    /// <summary>
    /// The newest row of each key that a client has deleted, or that was due when a replica expired it.
    /// </summary>
    private readonly ModelRow[] _ended = new ModelRow[ModelNode.Keys];

    public List<ModelWrite> Writes { get; } = [];

    /// <summary>The first thing that went wrong, or null.</summary>
    public string? Violation { get; private set; }

    public void Report(string violation) => Violation ??= violation;

    public void OnEnded(int key, ModelRow row) => _ended[key] = _ended[key].IsAtLeast(row) ? _ended[key] : row;

    public void OnCollected(int key, ModelRow tombstone, ulong watermark)
    {
        if (tombstone.Base > _collected[key].Version)
            _collected[key] = (tombstone.Base, watermark);
    }

    /// <summary>
    /// An in-sync replica may have a value whose tombstone was collected only as long as it does not know of that
    /// watermark, and only if it was left out, or has caught up from some of its peers. Scans check those cases.
    /// </summary>
    public void CheckDeletedValues(ModelNode node, bool catchesUpFromAll)
    {
        ulong proven = node.Watermark.ProvenLiveUpTo;
        bool tookPart = catchesUpFromAll && proven >= node.LeftOutOf;
        for (int key = 0; key < ModelNode.Keys && node.IsInSync; key++)
        {
            (ulong version, ulong watermark) = _collected[key];
            if (node[key].IsLive && node[key].Base <= version
                && (tookPart || Math.Max(proven, node.HighestSeen) >= watermark))
                Report($"resurrected: key {key}, whose delete {version:x} was collected, is on {node}");
        }
    }

    /// <summary>Below its watermark, a replica treats a missing row as deleted, so it must lack no value.</summary>
    public void CheckValuesUpTo(ModelNode node, ulong watermark)
    {
        foreach (ModelWrite write in Writes)
        {
            if (write.IsPromised && write.Row.IsLive && write.Row.Max <= watermark && !Reflects(node[write.Key], write))
                Report($"lost: {write} is missing on {node}");
        }
    }

    public void CheckSettled(ModelRow[] rows)
    {
        foreach (ModelWrite write in Writes)
        {
            if (write.IsPromised && !Reflects(rows[write.Key], write))
                Report($"lost: the replicas end with {rows[write.Key]} after {write}");
        }
    }

    /// <summary>Returns the check for the merged listing of a quorum scan that begins now.</summary>
    public Action<ModelRow[]> BeginScan(int quorum)
    {
        (ulong Version, ulong Watermark)[] collected = [.. _collected];
        List<ModelWrite> visible = Writes.FindAll(write => write.IsPromised && write.Stored.Count >= quorum);
        return merged =>
        {
            for (int key = 0; key < ModelNode.Keys; key++)
            {
                if (merged[key].IsLive && merged[key].Base <= collected[key].Version)
                    Report($"resurrected: a scan shows key {key} as {merged[key]}");
            }
            if (visible.Find(write => !Reflects(merged[write.Key], write)) is { } missed)
                Report($"stale: a scan shows {merged[missed.Key]} after {missed}");
        };
    }

    private bool Reflects(ModelRow row, ModelWrite write)
    {
        if (row.IsLive && row.IsAtLeast(write.Row))
            return !write.Row.IsDelete || row.Base > write.Row.Base;
        if (write.Row.IsDelete)
            return !row.IsLive;
        return _ended[write.Key].IsAtLeast(write.Row)
            && (!row.IsLive || _collected[write.Key].Version >= write.Row.Base);
    }
}

/// <summary>A client's write, and the acknowledgments that its coordinator has counted.</summary>
internal sealed class ModelWrite(int key, ModelRow row, int coordinator)
{
    public int Key => key;

    public ModelRow Row => row;

    public int Coordinator => coordinator;

    public ModelWriteState State { get; set; }

    public ReplicaSet Stored { get; set; }

    /// <summary>The replicas for which a fallback has accepted a hint.</summary>
    public ReplicaSet Hinted { get; set; }

    /// <summary>Whether the write was acknowledged, and must not be lost.</summary>
    public bool IsPromised =>
        State is ModelWriteState.Acknowledged or ModelWriteState.Sloppy or ModelWriteState.OnlyHinted;

    public override string ToString() => $"the write {row} of key {key} ({State}, coordinator {coordinator})";
}

internal enum ModelWriteState
{
    Pending,

    /// <summary>The replicas that stored the write meet its level.</summary>
    Acknowledged,

    /// <summary>The write met its level only with hints.</summary>
    Sloppy,

    /// <summary>
    /// A replica has lost a sloppy write, and may catch up without it. The write then survives only until its last
    /// copy is on a node that is left out, which is a second failure.
    /// </summary>
    OnlyHinted,

    /// <summary>The write failed, or has lost more copies than its level protects against.</summary>
    Unprotected,
}
