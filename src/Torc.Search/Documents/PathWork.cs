using Torc.Search.Definitions;

namespace Torc.Search.Documents;

/// <summary>
/// What the paths of a schema, or of a query, may together spend on one JSON document: they are followed in one piece on an event loop.
/// The limit grows with the document, so work that is cut by bytes stays short. It depends on nothing else, so all replicas leave out the same documents.
/// A step is about 10 ns.
/// </summary>
public sealed class PathWork
{
    private const long StepsMin = 16_384, StepsOfByte = 128, StepsMax = 32_000_000;

    private long _limit;

    public long Spent { get; private set; }

    internal long Left => _limit - Spent;

    /// <summary>Nothing is spent on this document yet.</summary>
    public PathWork Begin(Document document)
    {
        (_limit, Spent) = (Math.Min(StepsMin + (document.Bytes.Length * StepsOfByte), StepsMax), 0);
        return this;
    }

    internal void Spend(long steps)
    {
        Spent += steps;
        if (Left < 0)
            throw new SearchException($"ERR the JSONPaths are over the limit of {_limit} steps for a document of this length: use fewer or narrower paths");
    }
}
