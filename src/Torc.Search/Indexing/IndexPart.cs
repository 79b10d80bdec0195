using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Tables;
using Torc.Search.Vectors;

namespace Torc.Search.Indexing;

/// <summary>
/// The share of an index that one shard holds: in memory, and derived from the rows alone. It serves one thread at a time.
/// A change counts at once, also for the runs that are under way.
/// </summary>
/// <param name="seed">For its hash tables and graphs. No answer but that of HNSW depends on it.</param>
public sealed class IndexPart(IndexDefinition definition, ulong seed)
{
    /// <summary>A longer document is not indexed.</summary>
    public const int DocumentBytesMax = 16 * 1024 * 1024;

    private const int WorkOfRemoval = 50;

    private readonly Intake _intake = new();
    private int _swept;

    public IndexDefinition Definition => Contents.Definition;

    /// <summary>Documents, expired ones included.</summary>
    public int Count => Contents.Documents.Count;

    /// <summary>The memory that the documents take. What they free is used again, and given back when the part is empty.</summary>
    public long Bytes => Contents.Bytes;

    /// <summary>Whether <see cref="Upkeep"/> has work.</summary>
    public bool NeedsUpkeep => Contents.Documents.HasDoomed || GraphWithWork() is not null;

    /// <summary>Steps that paths into JSON have taken in all puts.</summary>
    public long PathSteps { get; private set; }

    internal PartContents Contents { get; private set; } = new(definition, seed);

    /// <summary>Writes that could not be indexed since the part was made.</summary>
    internal long Failures { get; private set; }

    internal (string Reason, byte[] Key)? LastFailure { get; private set; }

    /// <summary>
    /// Makes this the document of the key. False when the index's filter refuses it, a value does not fit its field, or its paths take too long: the key is then not in the part.
    /// </summary>
    /// <param name="expiresAtMs">From then on no run sees it; 0: never.</param>
    public bool Put(int partition, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs, Document document)
    {
        if (document.Bytes.Length > DocumentBytesMax || key.Length > DocumentBytesMax)
            return Fail(key, $"the document has more than {DocumentBytesMax} bytes");
        if (Definition.On == DocumentKind.String && !LooseJson.IsDocument(document.Bytes))
            return Fail(key, "the string is not a JSON object or array");
        try
        {
            _intake.Work.Begin(document);
            return Take(partition, key, version, expiresAtMs, document);
        }
        catch (SearchException overLimit)
        {
            return Fail(key, overLimit.Message["ERR ".Length..]);
        }
        finally
        {
            PathSteps += _intake.Work.Spent;
        }
    }

    /// <summary>For a row whose values are as they were; false when the key is not in the part.</summary>
    public bool TryRestamp(ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs)
    {
        int id = Find(key);
        if (id >= 0)
            Contents.Documents.SetVersion(id, key, version, expiresAtMs);
        return id >= 0;
    }

    public bool TryFind(ReadOnlySpan<byte> key, out DocumentVersion version)
    {
        int id = Find(key);
        version = id < 0 ? default : Contents.Documents.Version(id);
        return id >= 0;
    }

    public bool Remove(ReadOnlySpan<byte> key)
    {
        int id = Find(key);
        if (id < 0)
            return false;
        Contents.Remove(id, _intake);
        ClearIfEmptied();
        return true;
    }

    /// <summary>No run sees its documents any more; <see cref="Upkeep"/> frees them.</summary>
    public void RemovePartition(int partition)
    {
        if (Contents.Documents.Doom(partition))
            ClearIfEmptied();
    }

    public void Clear()
    {
        Contents.IsClosed = true;
        Contents = new PartContents(Definition, seed);
    }

    /// <summary>Goes on under another definition of the index. True when every row has to be put again.</summary>
    public bool Redefine(IndexDefinition next)
    {
        if (!next.Extends(Definition))
        {
            Contents.IsClosed = true;
            Contents = new PartContents(next, seed);
            return true;
        }
        bool hasMoreFields = next.Fields.Count > Definition.Fields.Count;
        Contents.Extend(next);
        return hasMoreFields;
    }

    /// <summary>Frees the documents of removed partitions, and links new vectors into their graph. Answers do not depend on it; their speed does.</summary>
    /// <param name="work">As for a step of a run. The link of one vector is not cut short.</param>
    public void Upkeep(int work)
    {
        Check.That(work > 0);
        DocumentTable documents = Contents.Documents;
        for (; work > 0 && documents.HasDoomed; work--)
        {
            int id = documents.Used.Next(_swept);
            _swept = id == Paging.End ? 0 : id + 1;
            if (id == Paging.End || !documents.IsDoomed(id))
                continue;
            work -= WorkOfRemoval * Contents.Fields.Count + 10 * Math.Min(Contents.Length(id), TermField.TermsMax);
            Contents.Remove(id, _intake);
        }
        while (work > 0 && GraphWithWork() is { } graph)
            work -= graph.Mend();
    }

    private bool Take(int partition, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs, Document document)
    {
        if (Definition.Filter?.Accepts(key, document, _intake.Work, _intake.Scratch) == false)
        {
            Remove(key);
            return false;
        }
        long births = Contents.Documents.Births;
        int id = Contents.Documents.FindOrAdd(key, partition);
        if (Contents.Documents.Births != births)
            Contents.KeyOrders?.Add(id);
        Contents.Approach(id);
        Contents.Documents.SetVersion(id, key, version, expiresAtMs);
        return Contents.Set(id, document, _intake) is not { } refusing
            || Fail(key, $"the field `{refusing.Field.Name}` must be {refusing.Expected}");
    }

    private NeighbourGraph? GraphWithWork()
    {
        for (int number = 0; number < Contents.Fields.Count; number++)
        {
            if (Contents.Fields[number] is VectorField { Graph: { HasWork: true } graph })
                return graph;
        }
        return null;
    }

    private int Find(ReadOnlySpan<byte> key) => Contents.Documents.Keys.Find(key) is int id and >= 0 && !Contents.Documents.IsDoomed(id) ? id : -1;

    /// <summary>A small part keeps its pages: one key that comes and goes would make them again each time.</summary>
    private void ClearIfEmptied()
    {
        if (Count == 0 && Contents.Documents.Keys.End > Paging.Size)
            Clear();
    }

    private bool Fail(ReadOnlySpan<byte> key, string reason)
    {
        Remove(key);
        Failures++;
        LastFailure = (reason, key[..Math.Min(key.Length, 256)].ToArray());
        return false;
    }
}
