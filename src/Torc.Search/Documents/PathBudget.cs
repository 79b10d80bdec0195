using Torc.Search.Definitions;

namespace Torc.Search.Documents;

/// <summary>
/// The work budget that the JSONPaths of a schema or query share on one JSON document, in steps of about 10 ns. It is
/// needed because paths are evaluated on an event loop without yielding.
/// The limit grows with the document's length, so a batch that is bounded in bytes is also bounded in time. The limit
/// depends on nothing else, so all replicas reject the same documents.
/// </summary>
public sealed class PathBudget
{
    private const long StepsMin = 16_384, StepsPerByte = 128, StepsMax = 32_000_000;

    private long _limit;

    public long Spent { get; private set; }

    internal long Left => _limit - Spent;

    /// <summary>Resets the budget for a new document.</summary>
    public PathBudget Begin(Document document)
    {
        (_limit, Spent) = (Math.Min(StepsMin + (document.Bytes.Length * StepsPerByte), StepsMax), 0);
        return this;
    }

    internal void Spend(long steps)
    {
        Spent += steps;
        if (Left < 0)
            throw new SearchException($"ERR the JSONPaths are over the limit of {_limit} steps for a document of this length: use fewer or narrower paths");
    }
}
