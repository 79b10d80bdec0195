namespace Torc.Core.Placement;

/// <summary>
/// Divides a number of seats (replicas) among parties (nodes or failure domains) by weight, with a cap for each party.
/// A party whose share exceeds its cap gets the cap, and the remaining seats are divided by the largest remainder
/// (Hamilton's method). It uses only integers, so every machine gets the same result. Each result is within one of the
/// exact capped share.
/// </summary>
internal static class Apportionment
{
    /// <param name="seats">The total to divide.</param>
    /// <param name="weights">The weight of each party.</param>
    /// <param name="caps">The maximum for each party.</param>
    /// <param name="current">
    /// The current seats of each party, or null. If remainders are equal, the party with more seats wins.
    /// </param>
    public static int[] Divide(int seats, IReadOnlyList<long> weights, IReadOnlyList<long> caps, IReadOnlyList<long>? current = null)
    {
        Check.That(caps.Sum() >= seats && weights.All(weight => weight > 0));
        var shares = new int[weights.Count];
        List<int> open = [.. Enumerable.Range(0, weights.Count)];
        long left = seats;
        while (true)
        {
            long weight = open.Sum(party => weights[party]);
            List<int> full = [.. open.Where(party => (Int128)left * weights[party] >= (Int128)caps[party] * weight)];
            if (full.Count == 0)
                break;
            foreach (int party in full)
            {
                shares[party] = (int)caps[party];
                left -= caps[party];
                open.Remove(party);
            }
        }
        GiveByRemainder(left, weights, open, shares, current);
        return shares;
    }

    private static void GiveByRemainder(long seats, IReadOnlyList<long> weights, List<int> open, int[] shares, IReadOnlyList<long>? current)
    {
        long weight = open.Sum(party => weights[party]);
        long given = 0;
        foreach (int party in open)
        {
            shares[party] = (int)((Int128)seats * weights[party] / weight);
            given += shares[party];
        }
        IEnumerable<int> byRemainder = open
            .OrderByDescending(party => (Int128)seats * weights[party] % weight)
            .ThenByDescending(party => current?[party] ?? 0)
            .ThenBy(party => party);
        foreach (int party in byRemainder.Take((int)(seats - given)))
            shares[party]++;
    }
}
