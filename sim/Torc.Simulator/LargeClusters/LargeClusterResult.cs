using System.Globalization;

namespace Torc.Simulator.LargeClusters;

/// <summary>The links of an idle node, and the bytes that it sends on them, without TCP's own headers.</summary>
internal sealed record NodeCosts(double LinksMean, int LinksMax, double BytesPerSecond)
{
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{LinksMean:F1} links (at most {LinksMax}), {BytesPerSecond / 1e3:F1} kB/s");
}

/// <summary>The outcome of a <see cref="LargeClusterRun"/>. All times are virtual.</summary>
internal sealed record LargeClusterResult(int Nodes, int Partitions, NodeCosts Voters, NodeCosts Others)
{
    private const long DetectionMicrosMax = 5_000_000;

    public required long FormationMicros { get; init; }

    /// <summary>The managed heap usage per node, including its simulated disk and connections.</summary>
    public required long HeapBytesPerNode { get; init; }

    /// <summary>The number of successful requests before the node failure and during the repair.</summary>
    public required long Answered { get; init; }

    public required long Failed { get; init; }

    public required long DetectionMicros { get; init; }

    public required int RepairedReplicas { get; init; }

    public required long RepairMicros { get; init; }

    public required IReadOnlyList<string> WrongReads { get; init; }

    public required int Keys { get; init; }

    public required int UnderReplicatedKeys { get; init; }

    public bool HasPassed => Answered > 0 && Failed == 0 && DetectionMicros <= DetectionMicrosMax
        && WrongReads.Count == 0 && Keys > 0 && UnderReplicatedKeys == 0;

    public string Report() => string.Create(CultureInfo.InvariantCulture, $"""
        {Nodes} nodes, {Partitions} partitions: {(HasPassed ? "ok" : "FAILED")}
          formation     {FormationMicros / 1e6:F1} s
          idle voter    {Voters}
          idle member   {Others}
          managed heap  {HeapBytesPerNode / 1e6:F1} MB per node
          requests      {Answered} answered, {Failed} failed
          detection     {DetectionMicros / 1e6:F1} s
          repair        {RepairMicros / 1e6:F1} s for {RepairedReplicas} replicas
          keys          {Keys}, {UnderReplicatedKeys} under-replicated, {WrongReads.Count} wrong reads
        {string.Join('\n', WrongReads)}
        """);
}
