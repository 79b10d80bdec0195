using Torc.Core.Topology;

namespace Torc.Core.Scaling;

/// <summary>The action that the autoscaler has chosen for the current load.</summary>
/// <param name="Why">The reason for the operator, in complete sentences that include the measurements.</param>
internal abstract record ScalingDecision(string Why)
{
    /// <summary>
    /// The phrase that follows "Would" or "Decided to" in messages. It is empty if there is no action.
    /// </summary>
    public abstract string ActionText { get; }

    /// <summary>Leaves the cluster as it is.</summary>
    public sealed record Hold(string Why) : ScalingDecision(Why)
    {
        public override string ActionText => "";
    }

    /// <param name="CpuPercentAtHighLatency">
    /// The mean CPU usage if the nodes are being added to meet the p99 latency goal, and otherwise 0.
    /// </param>
    public sealed record Add(string Why, int Count, int CpuPercentAtHighLatency = 0) : ScalingDecision(Why)
    {
        public override string ActionText => $"add {ScalingWords.NodeCountText(Count)}";
    }

    public sealed record Drain(string Why, IReadOnlyList<ushort> Nodes) : ScalingDecision(Why)
    {
        public override string ActionText => $"drain {ScalingWords.NodeListText(Nodes)}";
    }

    public sealed record Rebalance(string Why) : ScalingDecision(Why)
    {
        public override string ActionText => "rebalance the cluster";
    }

    public sealed record MoveWeight(string Why, ChangeRequest.MoveWeight Request) : ScalingDecision(Why)
    {
        public override string ActionText => $"move {Request.Amount} weight units from node {Request.From} to node {Request.To}";
    }
}
