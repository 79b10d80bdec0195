using Torc.Core.Repair;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// The state of one node in a <see cref="WatermarkModel"/>. A node that is not a replica has only hints and a
/// watermark.
/// </summary>
internal sealed class ModelNode(int id)
{
    public const int Keys = 6;

    private long _appended;

    public int Id => id;

    public ModelRecord?[] Records { get; } = new ModelRecord?[Keys];

    public List<ModelHint> Hints { get; } = [];

    public ReplicaWatermark Watermark
    {
        get;
        set => (field, HighestProven) = (value, Math.Max(HighestProven, value.ProvenLiveUpTo));
    }

    public ulong HighestProven { get; set; } // since the last restart

    /// <summary>The highest watermark that a peer has reported since the last restart.</summary>
    public ulong HighestSeen { get; set; }

    /// <summary>The watermark that applies to a write. A replica that is catching up uses that of its peers.</summary>
    public ulong WatermarkInEffect => Math.Max(Watermark.GcWatermark, CatchUp?.Watermark ?? 0);

    public ModelCatchUp? CatchUp { get; private set; }

    public bool IsInSync => CatchUp is null;

    public long ClockMs { get; set; }

    public long IssuedMs { get; set; } // the timestamp of the last write that this replica coordinated

    public int Incarnation { get; private set; }

    public ModelRound? Closed { get; set; }

    public ModelRound? Hold { get; set; }

    /// <summary>The agreement whose tombstones this replica may collect.</summary>
    public ModelRound? Raised { get; set; }

    /// <summary>The agreement that this replica leads, and the nodes that it leaves out.</summary>
    public (WatermarkAgreement Agreement, ReplicaSet LeftOut)? Attempt { get; set; }

    /// <summary>The nodes that the last Close request left out, whether or not this node confirmed it.</summary>
    public ReplicaSet Absent { get; set; }

    /// <summary>
    /// The highest timestamp that this replica closed without some node. A replicated value at or below it is refused
    /// after the Hold step. Before that step, it is accepted and cancels the agreement.
    /// </summary>
    public ulong Fence { get; set; }

    public ulong CanceledUpTo { get; set; }

    /// <summary>The highest watermark that was raised without this replica. Only the checker uses it.</summary>
    public ulong LeftOutOf { get; set; }

    public ModelRow this[int key] => Records[key]?.Row ?? default;

    public ModelRow[] List() => Array.ConvertAll(Records, record => record?.Row ?? default);

    public void Merge(int key, ModelRow row, long nowMs)
    {
        ModelRow merged = this[key].Merge(row);
        if (merged != this[key])
            Records[key] = new ModelRecord(merged, ++_appended, nowMs, Records[key]);
    }

    public void Observe(ulong version) => ClockMs = Math.Max(ClockMs, ModelRow.MsOf(version));

    public void Close(ulong stamp, ReplicaSet leftOut)
    {
        Watermark = Watermark.Close(stamp);
        Observe(stamp);
        if (!leftOut.IsEmpty)
            Fence = Math.Max(Fence, stamp);
        if (Closed is null || Closed.Stamp < stamp)
            Closed = new ModelRound(stamp, _appended, leftOut);
    }

    public void CancelFencedAgreements() => CanceledUpTo = Math.Max(CanceledUpTo, Fence);

    /// <summary>Loses everything that is not in the log.</summary>
    public void Restart()
    {
        Incarnation++;
        Fence = HighestSeen = 0;
        HighestProven = Watermark.ProvenLiveUpTo;
        CanceledUpTo = Watermark.ClosedUpTo;
        Attempt = null;
        Absent = default;
        Closed = Hold = Raised = null;
        ClockMs = ModelRow.MsOf(Math.Max(Watermark.ClosedUpTo, List().Max(row => row.Max)));
        RestoreFence();
    }

    public void StartCatchingUp(bool wasOnlyLeftOut)
    {
        Watermark = wasOnlyLeftOut ? Watermark.FellOutOfSync() : Watermark.ResetAfterDataLoss();
        CatchUp = new ModelCatchUp(wasOnlyLeftOut);
        Closed = Hold = Raised = null;
    }

    public void BecomeInSync()
    {
        Watermark = Watermark.CaughtUp(CatchUp!.Watermark, CatchUp.Proven);
        Observe(Watermark.ClosedUpTo);
        CatchUp = null;
        RestoreFence();
    }

    public override string ToString() =>
        $"node {id} ({(IsInSync ? "in sync" : "catching up")}, watermark {Watermark.GcWatermark:x}, "
        + $"merged {Watermark.MergedUpTo:x}) [{string.Join(", ", List())}]";

    private void RestoreFence()
    {
        foreach (ulong stamp in (ulong[])[Watermark.GcWatermark, Watermark.MergedUpTo, Watermark.ClosedUpTo])
        {
            if (LeftOutRule.IsMarked(stamp))
                Fence = Math.Max(Fence, stamp);
        }
    }
}

/// <summary>A stored row, with its position in the log, its time of arrival and the record that it replaced.</summary>
internal sealed record ModelRecord(ModelRow Row, long Position, long ListedMs, ModelRecord? Before);

/// <summary>A replica's part in one agreement. Position is the end of its log when it closed the timestamp.</summary>
internal sealed record ModelRound(ulong Stamp, long Position, ReplicaSet LeftOut)
{
    public ReplicaSet Pulled { get; set; }
}

/// <summary>The progress of a replica that is out of sync.</summary>
internal sealed class ModelCatchUp(bool wasOnlyLeftOut)
{
    public bool WasOnlyLeftOut => wasOnlyLeftOut;

    public ReplicaSet Pulled { get; set; }

    public ReplicaSet PulledInSync { get; set; }

    public ulong Watermark { get; set; } // the highest among the in-sync peers that were pulled from

    public ulong Proven { get; set; }
}

/// <summary>A write that a fallback keeps for the target replica.</summary>
internal sealed class ModelHint(int target, ModelWrite write)
{
    public int Target => target;

    public ModelWrite Write => write;
}
