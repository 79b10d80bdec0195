using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>The number of replicas of each key in one data center.</summary>
public sealed record DataCenterReplicas(string DataCenter, int Replicas);

/// <summary>
/// The replication factor. It is either a single number such as <c>3</c>, which is spread evenly over the data centers,
/// or a number for each data center such as <c>dc1:3,dc2:2</c>, where unlisted data centers store no replicas.
/// </summary>
public sealed class ReplicationFactor : IEquatable<ReplicationFactor>
{
    /// <summary>Describes the valid values, for help text and error messages.</summary>
    public const string Range = "1 to 16, or a count per data center such as dc1:3,dc2:2, at most 16 in total";

    private ReplicationFactor(int total, DataCenterReplicas[] byDataCenter)
    {
        Total = total;
        ByDataCenter = byDataCenter;
    }

    /// <summary>The number of replicas of each key, summed over all data centers.</summary>
    public int Total { get; }

    /// <summary>The count for each data center, in ordinal name order. Empty for a cluster-wide factor.</summary>
    public IReadOnlyList<DataCenterReplicas> ByDataCenter { get; }

    public bool IsByDataCenter => ByDataCenter.Count > 0;

    /// <summary>Creates a cluster-wide factor, from 1 to <see cref="ReplicaSet.ReplicasMax"/>.</summary>
    public static ReplicationFactor ClusterWide(int replicas)
    {
        Check.That(replicas is > 0 and <= ReplicaSet.ReplicasMax);
        return new ReplicationFactor(replicas, []);
    }

    /// <summary>Converts a number to a cluster-wide factor.</summary>
    public static implicit operator ReplicationFactor(int replicas) => ClusterWide(replicas);

    /// <summary>
    /// Creates a factor from counts per data center, in any order. If they are invalid, returns null and sets
    /// <paramref name="problem"/>.
    /// </summary>
    public static ReplicationFactor? Of(IEnumerable<DataCenterReplicas> byDataCenter, out string problem)
    {
        DataCenterReplicas[] sorted = [.. byDataCenter.OrderBy(center => center.DataCenter, StringComparer.Ordinal)];
        problem = FindFault(sorted) ?? "";
        return problem.Length == 0 ? new ReplicationFactor(sorted.Sum(center => center.Replicas), sorted) : null;
    }

    /// <summary>
    /// Parses the format of <see cref="ToString"/>, with the data centers in any order. On failure,
    /// <paramref name="problem"/> is an error message.
    /// </summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out ReplicationFactor? factor, out string problem)
    {
        factor = null;
        if (!text.Contains(':', StringComparison.Ordinal))
        {
            bool isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int total) && total is > 0 and <= ReplicaSet.ReplicasMax;
            problem = isNumber ? "" : $"'{text}' is not a valid replication factor. Use {Range}.";
            factor = isNumber ? ClusterWide(total) : null;
            return isNumber;
        }
        var byDataCenter = new List<DataCenterReplicas>();
        foreach (string part in text.Split(','))
        {
            int colon = part.LastIndexOf(':');
            if (colon < 0 || !int.TryParse(part.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                problem = $"'{part}' is not a data center with a replica count. Use the form dc1:3,dc2:2.";
                return false;
            }
            byDataCenter.Add(new DataCenterReplicas(part[..colon].Trim(), number));
        }
        factor = Of(byDataCenter, out problem);
        return factor is not null;
    }

    /// <summary>Returns a data center's replica count, or 0 if it is not listed.</summary>
    public int ReplicasIn(string dataCenter)
    {
        foreach (DataCenterReplicas center in ByDataCenter)
        {
            if (center.DataCenter == dataCenter)
                return center.Replicas;
        }
        return 0;
    }

    /// <summary>
    /// Returns an error message if a listed data center has no nodes, or else null. Having fewer nodes than replicas is
    /// not an error.
    /// </summary>
    public string? FindUnknownDataCenter(IReadOnlyList<NodeInfo> nodes)
    {
        string[] known = [.. nodes.Where(node => !node.IsDeparting).Select(node => node.DataCenter).Distinct().Order(StringComparer.Ordinal)];
        DataCenterReplicas? unknown = ByDataCenter.FirstOrDefault(center => !known.Contains(center.DataCenter));
        return unknown is null
            ? null
            : $"No node is in data center {unknown.DataCenter}. There are nodes in {string.Join(", ", known)}.";
    }

    public bool Equals(ReplicationFactor? other) => other is not null && Total == other.Total && ByDataCenter.SequenceEqual(other.ByDataCenter);

    public override bool Equals(object? obj) => Equals(obj as ReplicationFactor);

    /// <summary>Only for in-memory hash tables. It must not be persisted or sent.</summary>
    public override int GetHashCode() => Total;

    public override string ToString() => IsByDataCenter
        ? string.Join(',', ByDataCenter.Select(center => $"{center.DataCenter}:{center.Replicas.ToString(CultureInfo.InvariantCulture)}"))
        : Total.ToString(CultureInfo.InvariantCulture);

    private static string? FindFault(DataCenterReplicas[] sorted)
    {
        for (int index = 0; index < sorted.Length; index++)
        {
            (string name, int replicas) = sorted[index];
            if (name.Length == 0 || System.Text.Encoding.UTF8.GetByteCount(name) > ClusterMapRules.TextBytesMax)
                return "The name of a data center must be 1 to 255 bytes long.";
            if (index > 0 && sorted[index - 1].DataCenter == name)
                return $"Data center {name} is listed twice.";
            if (replicas < 1)
                return $"Data center {name} has a replica count of {replicas}. "
                    + "Omit a data center that should store no replicas.";
            if (replicas > ReplicaSet.ReplicasMax)
                return $"Data center {name} has a replica count of {replicas}, but a key can have at most "
                    + $"{ReplicaSet.ReplicasMax} replicas in total.";
        }
        int total = sorted.Sum(center => center.Replicas);
        return total is > 0 and <= ReplicaSet.ReplicasMax
            ? null
            : $"A key must have 1 to {ReplicaSet.ReplicasMax} replicas in total, not {total}.";
    }
}
