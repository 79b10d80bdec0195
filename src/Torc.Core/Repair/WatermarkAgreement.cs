namespace Torc.Core.Repair;

/// <summary>A step of the agreement on a GC watermark. The values are sent to peers, so a test freezes them.</summary>
public enum WatermarkStep : byte
{
    /// <summary>
    /// Sent to every node. The node must store and accept no more hints for the partition at or below the timestamp. A
    /// replica must also stop issuing timestamps at or below it.
    /// </summary>
    Close = 1,

    /// <summary>
    /// Sent to every replica after all nodes have closed. The replica pulls from every other replica, and confirms when
    /// it holds all their data.
    /// </summary>
    Hold = 2,

    /// <summary>Sent to every replica after all have confirmed Hold. The timestamp becomes the watermark.</summary>
    Raise = 3,
}

public enum WatermarkAnswer : byte
{
    /// <summary>The step is done and recorded in the node's log.</summary>
    Done = 1,

    /// <summary>The step is not done yet, and the request should be repeated.</summary>
    NotYet = 2,

    /// <summary>
    /// The node will not do the step, because its replica is catching up, or the agreement is outdated or canceled.
    /// </summary>
    Refused = 3,
}

/// <summary>
/// The initiator's state for one attempt to raise a partition's GC watermark, the timestamp up to which tombstones may
/// be collected. Each step is requested repeatedly until all participants confirm it, and only then does the next step
/// begin.
/// <code>
///  Close ──all nodes of the map──► Hold ──all replicas──► Raise ──all replicas──► finished
///    └────── refusal, new cluster map or timeout: no effect, and a later attempt uses a new timestamp
/// </code>
/// </summary>
/// <remarks>
/// Safety does not depend on which replica makes an attempt, how many attempts run at once, or how they end, because
/// each node logs its confirmations and honors them in all attempts. A replica that misses the Raise step learns the
/// watermark in its next repair exchange with a replica that has it.
/// </remarks>
public sealed class WatermarkAgreement
{
    private readonly List<ushort> _nodes = [];
    private readonly List<ushort> _replicas = [];
    private readonly HashSet<ushort> _done = [];

    /// <param name="stamp">The proposed watermark, which is unique to this attempt.</param>
    /// <param name="nodes">All nodes of the cluster map.</param>
    /// <param name="replicas">The replicas of the partition, which must not be moving.</param>
    public WatermarkAgreement(ulong stamp, IEnumerable<ushort> nodes, ReadOnlySpan<ushort> replicas)
    {
        Check.That(stamp > 0 && replicas.Length > 0);
        Stamp = stamp;
        _nodes.AddRange(nodes);
        foreach (ushort replica in replicas)
        {
            Check.That(_nodes.Contains(replica));
            _replicas.Add(replica);
        }
    }

    public ulong Stamp { get; }

    public WatermarkStep Step { get; private set; } = WatermarkStep.Close;

    /// <summary>Whether the last step is done, so that the new watermark is in effect.</summary>
    public bool IsFinished { get; private set; }

    public bool HasFailed { get; private set; }

    /// <summary>The nodes that must confirm the current step.</summary>
    public IReadOnlyList<ushort> Participants => Step == WatermarkStep.Close ? _nodes : _replicas;

    /// <summary>Whether the current step is still waiting for the given node.</summary>
    public bool Awaits(ushort node) => !IsFinished && !HasFailed && Participants.Contains(node) && !_done.Contains(node);

    /// <summary>
    /// Records a node's answer. Returns true if a new step has begun, which the caller should request immediately.
    /// </summary>
    public bool Answered(ushort node, WatermarkStep step, WatermarkAnswer answer)
    {
        // The Close step can take seconds, because it waits for hinted handoff. A node that has already confirmed the
        // step may still refuse it, for example because it has since joined an attempt for a higher watermark.
        HasFailed |= Step == WatermarkStep.Close && step == Step && answer == WatermarkAnswer.Refused;
        if (step != Step || !Awaits(node) || answer == WatermarkAnswer.NotYet)
            return false;
        // Raise cannot be undone once any replica has applied it. A replica that refuses Raise learns the watermark in
        // a later repair exchange.
        if (answer == WatermarkAnswer.Refused && Step == WatermarkStep.Hold)
        {
            HasFailed = true;
            return false;
        }
        _done.Add(node);
        if (_done.Count < Participants.Count)
            return false;
        _done.Clear();
        IsFinished = Step == WatermarkStep.Raise;
        if (!IsFinished)
            Step++;
        return !IsFinished;
    }
}
