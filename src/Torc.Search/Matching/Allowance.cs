using Torc.Search.Definitions;

namespace Torc.Search.Matching;

/// <summary>The work that is left to a step, and the memory that is left to its run.</summary>
internal sealed class Allowance(long bytesMax)
{
    private long _bytes;

    /// <summary>One is about 10 ns.</summary>
    public long Work { get; set; }

    public bool IsSpent => Work <= 0;

    /// <exception cref="SearchException">The run holds too much.</exception>
    public void Hold(long bytes)
    {
        if ((_bytes += bytes) > bytesMax)
            throw new SearchException($"ERR The query needs more than {bytesMax} bytes of memory (search-memory-max): ask for less");
    }
}
