using System.Buffers;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Collections;

/// <summary>Chooses the fields for HRANDFIELD in a large hash that still stores expired fields.</summary>
internal static class RandomFields
{
    /// <summary>For less than 1/N of the live fields, it is cheaper to draw again after each expired one.</summary>
    private const int SparseDivisor = 16;

    /// <summary>Returns the ranks of live fields, among all stored fields.</summary>
    /// <param name="context">A read of a live hash.</param>
    /// <param name="random">The generator.</param>
    /// <param name="count">At most the number of live fields, or negative if fields may repeat.</param>
    public static int[] Choose(in ReadContext context, SeededRandom random, int count)
    {
        int live = new ElementReader(context.Row, context.Now.EarliestMs).Count();
        return Math.Abs(count) < live / SparseDivisor ? Draw(context, random, count) : Scan(context, random, count);
    }

    private static int[] Draw(in ReadContext context, SeededRandom random, int count)
    {
        var fields = new ElementReader(context.Row, context.Now.EarliestMs);
        int[] ranks = new int[Math.Abs(count)];
        HashSet<int> taken = [];
        for (int found = 0; found < ranks.Length;)
        {
            int rank = random.Below(fields.Remaining);
            if (fields.IsLiveAt(rank) && (count < 0 || taken.Add(rank)))
                ranks[found++] = rank;
        }
        return ranks;
    }

    private static int[] Scan(in ReadContext context, SeededRandom random, int count)
    {
        var fields = new ElementReader(context.Row, context.Now.EarliestMs);
        List<int> live = [];
        for (int lastRank = fields.Remaining - 1; fields.MoveNext();)
            live.Add(lastRank - fields.Remaining);
        int[]? distinct = count < 0 ? null : RandomElements.Choose(random, live.Count, count);
        int[] ranks = new int[Math.Abs(count)];
        for (int index = 0; index < ranks.Length; index++)
            ranks[index] = live[distinct?[index] ?? random.Below(live.Count)];
        if (distinct is not null)
            ArrayPool<int>.Shared.Return(distinct);
        return ranks;
    }
}
