using Torc.Core.Rows;

namespace Torc.Commands.Lists;

/// <summary>Finds matching elements in a list, and stops as soon as it has enough.</summary>
internal static class ListSearch
{
    /// <summary>
    /// The size of the first batch. Elements can only be read forward, so a search from the tail of a large list reads
    /// batches that double in size.
    /// </summary>
    private const int FirstBatchSize = 64;

    /// <param name="list">A reader positioned before the list's first element.</param>
    /// <param name="element">The value to find.</param>
    /// <param name="fromEnd">Whether to search from the tail.</param>
    /// <param name="wanted">The maximum number of matches.</param>
    /// <param name="examinedMax">The maximum number of elements to examine.</param>
    /// <returns>The indexes of the matches, in search order.</returns>
    public static List<int> Find(ElementReader list, ReadOnlySpan<byte> element, bool fromEnd, long wanted, long examinedMax = long.MaxValue)
    {
        List<int> found = [];
        int count = list.Remaining, limit = (int)Math.Min(count, examinedMax);
        for (int done = 0, batchSize; done < limit && found.Count < wanted; done += batchSize)
        {
            batchSize = Math.Min(list.IsLarge ? done + FirstBatchSize : limit, limit - done);
            int first = fromEnd ? count - done - batchSize : done, before = found.Count;
            ElementReader elements = list;
            elements.Skip(first);
            for (int rank = first; rank < first + batchSize && elements.MoveNext(); rank++)
            {
                if (!elements.Name.SequenceEqual(element))
                    continue;
                found.Add(rank);
                list.CheckMemory((long)found.Count * sizeof(int));
            }
            if (fromEnd)
                found.Reverse(before, found.Count - before);
        }
        return found.Count > wanted ? found[..(int)wanted] : found;
    }
}
