using Torc.Core.Changes;

namespace Torc.Core.Scaling;

/// <summary>What should be done about the load.</summary>
/// <param name="Why">Whole sentences, with the figures.</param>
internal abstract record ScalingDecision(string Why)
{
    /// <summary>What follows "Would" or "Decided to"; empty for nothing.</summary>
    public abstract string Deed { get; }

    public sealed record Hold(string Why) : ScalingDecision(Why)
    {
        public override string Deed => "";
    }

    /// <param name="StrainedPercent">How busy the nodes are, when it is the goal for p99 that asks for more; else 0.</param>
    public sealed record Add(string Why, int Count, int StrainedPercent = 0) : ScalingDecision(Why)
    {
        public override string Deed => $"add {ScalingWords.Count(Count)}";
    }

    public sealed record Drain(string Why, IReadOnlyList<ushort> Nodes) : ScalingDecision(Why)
    {
        public override string Deed => $"drain {ScalingWords.Named(Nodes)}";
    }

    public sealed record Rebalance(string Why) : ScalingDecision(Why)
    {
        public override string Deed => "rebalance the cluster";
    }

    public sealed record MoveWeight(string Why, ChangeRequest.MoveWeight Request) : ScalingDecision(Why)
    {
        public override string Deed => $"move {Request.Amount} of weight from node {Request.From} to node {Request.To}";
    }
}
