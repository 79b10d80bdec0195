namespace Torc.Cli.Config;

/// <summary>Computes a line-based diff of two texts from their longest common subsequence.</summary>
internal static class LineDifference
{
    /// <summary>
    /// The size limit of the LCS table. Above it, all lines between the common prefix and suffix are reported as
    /// changed.
    /// </summary>
    private const long PairsMax = 16_000_000;

    /// <summary>Returns the removed and added lines, prefixed with - and +. A null text has no lines.</summary>
    internal static IEnumerable<string> Of(string? before, string? after)
    {
        (string[] old, string[] updated) = (before?.Split('\n') ?? [], after?.Split('\n') ?? []);
        int front = old.AsSpan().CommonPrefixLength(updated),
            back = Enumerable.Range(1, Math.Min(old.Length, updated.Length) - front)
                .TakeWhile(offset => old[^offset] == updated[^offset]).Count();
        (old, updated) = (old[front..^back], updated[front..^back]);
        int[,]? common = (long)old.Length * updated.Length <= PairsMax ? LcsLengths(old, updated) : null;
        for (int left = 0, right = 0; left < old.Length || right < updated.Length;)
        {
            if (common is not null && left < old.Length && right < updated.Length && old[left] == updated[right])
                (left, right) = (left + 1, right + 1);
            else if (left < old.Length && (right == updated.Length || common is null || common[left + 1, right] >= common[left, right + 1]))
                yield return "- " + old[left++];
            else
                yield return "+ " + updated[right++];
        }
    }

    private static int[,] LcsLengths(string[] old, string[] updated)
    {
        int[,] common = new int[old.Length + 1, updated.Length + 1];
        for (int left = old.Length - 1; left >= 0; left--)
        {
            for (int right = updated.Length - 1; right >= 0; right--)
                common[left, right] = old[left] == updated[right] ? common[left + 1, right + 1] + 1 : Math.Max(common[left + 1, right], common[left, right + 1]);
        }
        return common;
    }
}
