using System.Text.Json.Serialization;

namespace Torc.Services.Health;

/// <summary>
/// The severity of a finding, in increasing order. <see cref="Well"/> means that the cluster is healthy.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<Severity>))]
public enum Severity
{
    [JsonStringEnumMemberName("well")]
    Well,

    /// <summary>Informational, and needs no urgent action.</summary>
    [JsonStringEnumMemberName("notice")]
    Notice,

    /// <summary>Clients are still served, but an operator needs to act.</summary>
    [JsonStringEnumMemberName("warning")]
    Warning,

    /// <summary>Client requests are being refused, or two parts of the cluster accept conflicting writes.</summary>
    [JsonStringEnumMemberName("critical")]
    Critical,
}

/// <summary>One result of the health assessment: a problem, or an operation in progress.</summary>
/// <param name="Kind">A machine-readable code, such as <c>node-down</c>.</param>
/// <param name="Title">A short description, without a final period.</param>
/// <param name="Detail">The consequences, or empty.</param>
/// <param name="Advice">The recommended action.</param>
public sealed record Finding(Severity Severity, string Kind, string Title, string Detail, string Advice)
{
    /// <summary>The kind of the findings that come from <see cref="NodeStatus.Warnings"/>.</summary>
    public const string Security = "security";

    /// <summary>The kinds of the findings about a node that does not have all of its data yet.</summary>
    public const string Starting = "starting", CatchingUp = "catching-up";

    /// <summary>The IDs of the affected nodes.</summary>
    public IReadOnlyList<int> Nodes { get; init => field = value ?? []; } = [];

    /// <summary>
    /// The topology change that the advice suggests, as arguments for <c>torc</c> or <c>TORC.CLUSTER</c>. Empty if
    /// there is none.
    /// </summary>
    public IReadOnlyList<string> Change { get; init => field = value ?? []; } = [];
}

/// <summary>
/// The overall health of the cluster, with its problems and their remedies, for the dashboard, <c>torc status</c> and
/// <c>GET /v1/status</c>. It is computed from the cluster status alone.
/// </summary>
/// <param name="Severity">The severity of the worst finding.</param>
/// <param name="Summary">The impact on clients.</param>
/// <param name="Findings">The findings, most severe first.</param>
public sealed record Verdict(Severity Severity, string Headline, string Summary, IReadOnlyList<Finding> Findings)
{
    public static Verdict Of(ClusterStatus cluster)
    {
        Finding[] findings = [.. ClusterFindings.Of(cluster).Concat(NodeFindings.Of(cluster)).OrderByDescending(static finding => finding.Severity)];
        Severity worst = findings.FirstOrDefault()?.Severity ?? Severity.Well;
        string headline = worst switch
        {
            Severity.Critical when cluster.Outlook is { SplitFrom.Length: > 0 } => "Split brain",
            Severity.Critical => "Requests are refused",
            Severity.Warning => "Needs attention",
            _ when findings.Any(static finding => finding.Kind is Finding.Starting or Finding.CatchingUp) =>
                "Catching up",
            _ => "All is well",
        };
        return new Verdict(worst, headline, Summarize(cluster, worst), findings);
    }

    /// <remarks>
    /// <c>Outlook</c> is the answering node's summary of the cluster, or null if that node is not a member.
    /// <c>PartitionsShort</c> counts the partitions that are unavailable because they have too few usable replicas.
    /// </remarks>
    private static string Summarize(ClusterStatus cluster, Severity worst)
    {
        if (cluster.Outlook is not { } summary)
            return "This node is not serving any keys.";
        int all = summary.Members.Count, up = summary.Members.Count(static member => member.IsUp);
        string nodes = all == 1
            ? "The only node is up."
            : up == all ? $"All {all} nodes are up." : $"{up} of {all} nodes {(up == 1 ? "is" : "are")} up.";
        if (summary.SplitFrom.Length > 0)
            nodes += $" Data center {summary.SplitFrom} accepts writes as a separate cluster.";
        return summary.PartitionsShort > 0
            ? $"{nodes} {HealthText.Percent(summary.PartitionsShort, cluster.Partitions)} of the keys have too few "
            + "replicas."
            : worst == Severity.Critical ? nodes
            : $"{nodes} Every key can be read and written.";
    }
}
