using Torc.Core.Cells;

namespace Torc.Commands.Lists;

/// <summary>Finds matching elements in a list, and stops as soon as it has enough.</summary>
internal static class ListSearch
{
    /// <summary>
    /// The size of the first batch. Elements can only be read forward, so a search from the tail of a large list reads
    /// batches that double in size.
    /// </summary>
    private const int FirstStretch = 64;

    /// <param name="list">A reader positioned before the list's first element.</param>
    /// <param name="element">The value to find.</param>
    /// <param name="fromEnd">Whether to search from the tail.</param>
    /// <param name="wanted">The maximum number of matches.</param>
    /// <param name="lookedMax">The maximum number of elements to examine.</param>
    /// <returns>The indexes of the matches, in search order.</returns>
    public static List<int> Find(ElementReader list, ReadOnlySpan<byte> element, bool fromEnd, long wanted, long lookedMax = long.MaxValue)
    {
        List<int> found = [];
        int count = list.Left, looked = (int)Math.Min(count, lookedMax);
        for (int done = 0, stretch; done < looked && found.Count < wanted; done += stretch)
        {
            stretch = Math.Min(list.IsLarge ? done + FirstStretch : looked, looked - done);
            int first = fromEnd ? count - done - stretch : done, before = found.Count;
            ElementReader elements = list;
            elements.Skip(first);
            for (int rank = first; rank < first + stretch && elements.MoveNext(); rank++)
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
