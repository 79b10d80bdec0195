using System.Globalization;
using System.Text;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// Issues the request that lists a range of one partition's keys. See <see cref="InternalCommands.Scan"/>.
/// </summary>
internal static class ScanRequests
{
    public const int BudgetMax = ScanMessage.BudgetMax;

    /// <summary>
    /// Passed instead of a type filter to also list keys that are live on one replica and deleted on another.
    /// </summary>
    public static ReadOnlySpan<byte> OnAnyReplica => "any"u8;

    public static bool CanSend(ReadOnlySpan<byte> pattern) => pattern.Length is > 0 and <= ScanMessage.PatternBytesMax;

    /// <param name="context">The context of the plan that issues the request.</param>
    /// <param name="partition">The partition to scan.</param>
    /// <param name="from">The key hash at which to start.</param>
    /// <param name="budget">The approximate number of records to examine.</param>
    /// <param name="kind">The type of the keys to list, or null for all types.</param>
    /// <param name="pattern">A filter, or empty. The reply may have other keys too, so the caller must filter.</param>
    /// <param name="countsKeys">
    /// Whether the reply should also estimate the keys in the range. The pattern must be one that can be sent.
    /// </param>
    /// <returns>The request's sequence number within the plan.</returns>
    public static int Issue(
        PlanContext context, int partition, ulong from, int budget,
        int? kind = null, ReadOnlySpan<byte> pattern = default, bool countsKeys = false)
    {
        if (!CanSend(pattern))
            pattern = default;
        Request request = context.NewRequest(InternalCommands.Scan);
        request.Arguments.Add(Encoding.ASCII.GetBytes(from.ToString(CultureInfo.InvariantCulture)));
        request.Arguments.Add(Encoding.ASCII.GetBytes(Math.Min(budget, BudgetMax).ToString(CultureInfo.InvariantCulture)));
        if (kind is { } wanted)
            request.Arguments.Add(Encoding.ASCII.GetBytes(wanted.ToString(CultureInfo.InvariantCulture)));
        else if (!pattern.IsEmpty)
            request.Arguments.Add(default);
        if (!pattern.IsEmpty)
            request.Arguments.Add(pattern);
        if (countsKeys)
            request.Arguments.Add("count"u8);
        return context.IssueToPartition(request, partition);
    }
}
