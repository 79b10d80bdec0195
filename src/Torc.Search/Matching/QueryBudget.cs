using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>
/// Tracks the work and memory of a query on one shard. The query runs in short steps, each with its own work budget,
/// and tests one window (a range of document IDs) at a time. The memory limit applies to the whole query.
/// </summary>
internal sealed class QueryBudget(long bytesMax)
{
    /// <summary>
    /// Work that has already started may exceed the step's budget by this multiple before it is cut off.
    /// </summary>
    private const int OverdraftFactor = 8;

    private long _bytes;
    private long _overdraft;
    private int _first;

    /// <summary>The work remaining in this step, in units of about 10 ns.</summary>
    public long WorkLeft { get; set; }

    public bool IsSpent => WorkLeft <= 0;

    public bool IsOverdrawn => WorkLeft < -_overdraft;

    /// <summary>The first deferred document ID. The window's bits from this ID on are meaningless.</summary>
    public int FirstDeferred { get; private set; }

    public void BeginStep(int work) => (WorkLeft, _overdraft) = (work, (long)work * OverdraftFactor);

    /// <param name="first">
    /// The window's first document, which is never deferred, so that the query always makes progress.
    /// </param>
    public void BeginWindow(int first) => (_first, FirstDeferred) = (first, Paging.EndOfIds);

    /// <summary>
    /// Call this before expensive work on a document. Returns true if the caller should skip this document and all
    /// later ones, which a later step tests again.
    /// </summary>
    public bool ShouldDeferToNextStep(int id)
    {
        if (id > _first && IsOverdrawn)
            FirstDeferred = Math.Min(FirstDeferred, id);
        return id >= FirstDeferred;
    }

    /// <exception cref="SearchException">The query exceeds its memory limit.</exception>
    public void ChargeMemory(long bytes)
    {
        if ((_bytes += bytes) > bytesMax)
            throw new SearchException(
                $"ERR The query needs more than {bytesMax} bytes of memory (search-memory-max): "
                    + "narrow the query or request fewer results");
    }
}
