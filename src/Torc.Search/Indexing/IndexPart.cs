using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Tables;
using Torc.Search.Vectors;

namespace Torc.Search.Indexing;

/// <summary>
/// The part of a secondary index that covers one shard's rows, also called a local index. It is held in memory, is
/// derived entirely from the rows, and is not thread-safe. Updates are visible immediately, even to running queries.
/// </summary>
/// <param name="seed">Seeds the hash tables and vector graphs. Only the results of HNSW searches depend on it.</param>
public sealed class IndexPart(IndexDefinition definition, ulong seed)
{
    /// <summary>A longer document is not indexed.</summary>
    public const int DocumentBytesMax = 16 * 1024 * 1024;

    private const int WorkPerRemoval = 50;

    private readonly IndexingContext _context = new();
    private int _sweepCursor;

    public IndexDefinition Definition => Contents.Definition;

    /// <summary>The number of documents, including expired ones.</summary>
    public int Count => Contents.Documents.Count;

    /// <summary>
    /// The memory used by the documents. Freed memory is reused, and is only released when the index becomes empty.
    /// </summary>
    public long Bytes => Contents.Bytes;

    /// <summary>Whether <see cref="RunMaintenance"/> has work.</summary>
    public bool NeedsMaintenance => Contents.Documents.HasDroppedPartitions || GraphWithWork() is not null;

    /// <summary>The total JSONPath work, in steps, of all calls to <see cref="Put"/>.</summary>
    public long JsonPathSteps { get; private set; }

    internal PartContents Contents { get; private set; } = new(definition, seed);

    /// <summary>The number of writes that could not be indexed since this instance was created.</summary>
    internal long Failures { get; private set; }

    internal (string Reason, byte[] Key)? LastFailure { get; private set; }

    /// <summary>
    /// Adds or replaces the document of a key. Returns false, and removes the key from the index, if the index's filter
    /// rejects the document, a value does not fit its field, or the JSONPaths exceed their work budget.
    /// </summary>
    /// <param name="expiresAtMs">The time from which queries ignore the document, or 0 if it never expires.</param>
    public bool Put(int partition, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs, Document document)
    {
        if (document.Bytes.Length > DocumentBytesMax || key.Length > DocumentBytesMax)
            return RefuseTooLong(key);
        if (Definition.KeyType == DocumentKind.String && !LooseJson.IsDocument(document.Bytes))
            return Fail(key, "the string is not a JSON object or array");
        try
        {
            _context.JsonPathBudget.Begin(document);
            return IndexDocument(partition, key, version, expiresAtMs, document);
        }
        catch (SearchException overLimit)
        {
            return Fail(key, overLimit.Message["ERR ".Length..]);
        }
        finally
        {
            JsonPathSteps += _context.JsonPathBudget.Spent;
        }
    }

    /// <summary>Removes a key whose document exceeds <see cref="DocumentBytesMax"/>, and counts the failure.</summary>
    public bool RefuseTooLong(ReadOnlySpan<byte> key) =>
        Fail(key, $"the document has more than {DocumentBytesMax} bytes");

    /// <summary>
    /// Updates the version and expiry time of a row whose values are unchanged. Returns false if the key is not
    /// indexed.
    /// </summary>
    public bool TryUpdateVersion(ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs)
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
        Contents.Remove(id, _context);
        ClearIfEmptied();
        return true;
    }

    /// <summary>
    /// Hides a partition's documents from queries immediately. <see cref="RunMaintenance"/> frees them later.
    /// </summary>
    public void RemovePartition(int partition)
    {
        if (Contents.Documents.DropPartition(partition))
            ClearIfEmptied();
    }

    public void Clear()
    {
        Contents.IsClosed = true;
        Contents = new PartContents(Definition, seed);
    }

    /// <summary>Switches to a new index definition. Returns true if all rows must be indexed again.</summary>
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

    /// <summary>
    /// Frees the documents of removed partitions, and links new vectors into their graph. Queries are correct without
    /// this maintenance, but slower.
    /// </summary>
    /// <param name="work">
    /// The budget, in units of about 10 ns. Linking a vector is never interrupted, so it may exceed the budget.
    /// </param>
    public void RunMaintenance(int work)
    {
        Check.That(work > 0);
        DocumentTable documents = Contents.Documents;
        for (; work > 0 && documents.HasDroppedPartitions; work--)
        {
            int id = documents.UsedIds.Next(_sweepCursor);
            _sweepCursor = id == Paging.EndOfIds ? 0 : id + 1;
            if (id == Paging.EndOfIds || !documents.IsDropped(id))
                continue;
            work -= WorkPerRemoval * Contents.Fields.Count + 10 * Math.Min(Contents.WeightedLength(id), TermField.TermsMax);
            Contents.Remove(id, _context);
        }
        while (work > 0 && GraphWithWork() is { } graph)
            work -= graph.RelinkNext();
    }

    private bool IndexDocument(int partition, ReadOnlySpan<byte> key, DocumentVersion version, long expiresAtMs, Document document)
    {
        if (Definition.Filter?.Accepts(key, document, _context.JsonPathBudget, _context.Scratch) == false)
        {
            Remove(key);
            return false;
        }
        long lastInsert = Contents.Documents.LastInsert;
        int id = Contents.Documents.FindOrAdd(key, partition);
        // A new key of a SQL table also goes into the ordered indexes of the primary key.
        if (Contents.Documents.LastInsert != lastInsert)
            Contents.PrimaryKeyIndexes?.Add(id);
        Contents.Prefetch(id);
        Contents.Documents.SetVersion(id, key, version, expiresAtMs);
        return Contents.Set(id, document, _context) is not { } failedField
            || Fail(key, $"the field `{failedField.Field.Name}` must be {failedField.ExpectedFormat}");
    }

    private NeighborGraph? GraphWithWork()
    {
        for (int number = 0; number < Contents.Fields.Count; number++)
        {
            if (Contents.Fields[number] is VectorField { Graph: { HasWork: true } graph })
                return graph;
        }
        return null;
    }

    private int Find(ReadOnlySpan<byte> key) => Contents.Documents.Keys.Find(key) is int id and >= 0 && !Contents.Documents.IsDropped(id) ? id : -1;

    /// <summary>
    /// Releases the memory of an empty index. A small index keeps its pages, because repeatedly adding and removing one
    /// key would otherwise reallocate them each time.
    /// </summary>
    private void ClearIfEmptied()
    {
        if (Count == 0 && Contents.Documents.Keys.IdLimit > Paging.Size)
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
