namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// A node's load over an interval of a few seconds that ends at the Unix time <paramref name="AtMs"/>.
/// </summary>
/// <param name="Requests">A second: commands that use keys or other nodes.</param>
/// <param name="Failures">A second: errors that are the cluster's fault (<see cref="LoadCounts.Faults"/>).</param>
/// <param name="P50Micros">Of those requests, without the ones that are made to wait; 0 without any.</param>
/// <param name="Processors">How many were kept busy.</param>
public sealed record LoadPoint(
    long AtMs, double Requests, double Failures, long P50Micros, long P99Micros, double Processors)
{
    /// <summary>Resident memory of the process at the end of the interval; 0 from a node of an older version.</summary>
    public long MemoryBytes { get; init; }
}
