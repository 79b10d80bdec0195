using Torc.Core.Cells;

namespace Torc.Commands.Lists;

/// <summary>Finds matching elements in a list, and stops as soon as it has enough.</summary>
internal static class ListSearch
{
    /// <summary>Elements can only be read forwards. So a search from the end takes so many at first, and twice as many each time.</summary>
    private const int FirstStretch = 64;

    /// <param name="list">Before its first element.</param>
    /// <param name="element">To be found.</param>
    /// <param name="fromEnd">The search begins with the last element.</param>
    /// <param name="wanted">It ends with so many.</param>
    /// <param name="lookedMax">Or after a look at so many.</param>
    /// <returns>Their ranks, in the order of the search.</returns>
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
