namespace Torc.Services.Health;

/// <summary>How far each data center is behind each other one, combined from the reports of all nodes.</summary>
internal static class ReplicationLag
{
    internal static IEnumerable<(string From, string To, double Seconds, long HintBytes)> Of(ClusterStatus cluster) =>
        cluster.Nodes.SelectMany(static node => node.RemoteDataCentres, static (node, lag) => (From: node.DataCentre, Lag: lag))
            .GroupBy(static report => (report.From, To: report.Lag.DataCentre))
            .OrderBy(static pair => pair.Key.From, StringComparer.Ordinal).ThenBy(static pair => pair.Key.To, StringComparer.Ordinal)
            .Select(static pair => (pair.Key.From, pair.Key.To, pair.Max(static report => report.Lag.BehindSeconds),
                pair.Sum(static report => report.Lag.HintBytes)));
}
