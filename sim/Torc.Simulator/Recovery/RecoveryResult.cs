using System.Globalization;

namespace Torc.Simulator.Recovery;

/// <summary>How a cluster restored the replicas of a dead node.</summary>
/// <param name="Seconds">Virtual time from the request to remove the node until the change has finished.</param>
/// <param name="Receivers">The number of nodes that fetched rows.</param>
/// <param name="SuppliedRows">The rows that each source supplied.</param>
/// <param name="WrongReads">Reads that missed an acknowledged write afterward.</param>
public sealed record RecoveryResult(
    int Nodes, double Seconds, int Receivers, IReadOnlyList<int> SuppliedRows, IReadOnlyList<string> WrongReads)
{
    public const string Heading = "nodes    rows  seconds  receivers  sources  busiest-source";

    public double BusiestSourceShare => (double)SuppliedRows.Max() / SuppliedRows.Sum();

    /// <summary>One row below <see cref="Heading"/>, and a line for each wrong read.</summary>
    public string Report() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Nodes,5}  {SuppliedRows.Sum(),6}  {Seconds,7:F1}  {Receivers,9}  {SuppliedRows.Count,7}  "
            + $"{BusiestSourceShare,14:P0}\n")
        + string.Concat(WrongReads.Select(static read => $"FAILED: {read}\n"));
}
