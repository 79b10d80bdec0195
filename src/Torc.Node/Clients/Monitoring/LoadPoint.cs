namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// A node's load over an interval of a few seconds that ends at the Unix time <paramref name="AtMs"/>.
/// </summary>
/// <param name="Requests">
/// The number of commands per second, excluding administrative commands and connection commands such as PING.
/// </param>
/// <param name="Failures">The number of server-side errors per second (<see cref="LoadCounts.ServerErrorCodes"/>).</param>
/// <param name="P50Micros">
/// The median latency of the requests, excluding blocking commands, or 0 if there were none.
/// </param>
/// <param name="Processors">The average number of busy CPU cores.</param>
public sealed record LoadPoint(
    long AtMs, double Requests, double Failures, long P50Micros, long P99Micros, double Processors)
{
    /// <summary>Resident memory of the process at the end of the interval; 0 from a node of an older version.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The failures per second that were <c>OOM</c> or <c>DISKFULL</c>.</summary>
    public double SpaceRefusals { get; init; }
}
