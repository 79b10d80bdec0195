using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.Streaming;

/// <summary>
/// Prepares the new value of a key in the form that its size calls for: one record, chunks or trees. The replicas get
/// the chunks or tree nodes in advance, so that the commit has to write only a manifest.
/// </summary>
/// <param name="steps">The command.</param>
/// <param name="keyAt">The position of the key among its arguments.</param>
/// <param name="kind">The type of the value.</param>
internal sealed class ValueUpload(PlanSteps steps, int keyAt, RowKind kind)
{
    private const int NodesPerBatch = 64;

    /// <summary>The limit that <see cref="PagedValue"/> sets for a growing collection.</summary>
    private const int ElementsMax = 2_000_000_000;

    private readonly byte[] _key = steps.Context.Arguments[keyAt].ToArray();
    private byte[] _value = [];
    private bool _isManifest;

    /// <summary>The number of elements, after <see cref="FromElements"/>.</summary>
    public int Count { get; private set; }

    private Shard AnyShard => steps.Context.Session.Node.Shards[0];

    /// <summary>
    /// The size above which the value is paged, if it can be. A shorter value is collected in memory.
    /// </summary>
    private long UnpagedBytesMax
    {
        get
        {
            long chunkedBytesMax = AnyShard.Chunks.BytesMaxOf(_key);
            if (!AnyShard.Chunks.MayChunk(_key))
                return chunkedBytesMax;
            PagingOptions paging = steps.Options.Paging;
            long bytesMax = Math.Min(Math.Min(paging.UnpagedBytesMax, paging.CommandBytesMin), chunkedBytesMax / 2);
            return Math.Max(bytesMax, Math.Min(paging.RowBytesMin, chunkedBytesMax));
        }
    }

    /// <summary>The value for a <see cref="PreparedWrite"/>. An empty collection deletes the key.</summary>
    public FetchedValue ToValue(long expiryMs = 0) =>
        new(_value.Length == 0 && kind != RowKind.String ? RowKind.None : kind, _value, expiryMs, _isManifest);

    /// <summary>Builds a collection from packed elements, with a bounded amount of memory.</summary>
    /// <param name="elements">The elements in the order of the main tree. Each piece has only whole ones.</param>
    /// <param name="names">For a sorted set, the same members in name order. They are read only if it is paged.</param>
    public IEnumerable<PlanStep> FromElements(IPieceSource elements, IPieceSource? names = null)
    {
        var first = new Queue<byte[]>();
        var piece = new ByteWriter();
        long length = 0;
        for (; !elements.IsAtEnd && length <= UnpagedBytesMax; length += piece.Length)
        {
            piece.Clear();
            yield return elements.Read(piece);
            first.Enqueue(piece.Written.ToArray());
        }
        piece.Dispose();
        var all = new CountedPieces(this, first, elements);
        if (IsPaged(length))
        {
            yield return PlanStep.Run(BuildTrees(all, names));
        }
        else if (!elements.IsAtEnd || !IsOneRecord(length))
        {
            yield return PlanStep.Run(SendChunks(all, Header));
        }
        else if (length > 0)
        {
            Count = first.Sum(packed => PackedElements.Count(kind, packed));
            using var value = new ByteWriter();
            value.Write(Header());
            foreach (byte[] packed in first)
                value.Write(packed);
            _value = value.Written.ToArray();
        }
    }

    /// <summary>Builds a string, with a bounded amount of memory.</summary>
    public IEnumerable<PlanStep> FromBytes(IPieceSource bytes)
    {
        var start = new ByteWriter();
        while (!bytes.IsAtEnd && IsOneRecord(start.Length))
            yield return bytes.Read(start);
        if (IsOneRecord(start.Length))
            _value = start.Written.ToArray();
        else
            yield return PlanStep.Run(SendChunks(bytes, static () => [], start));
        start.Dispose();
    }

    /// <summary>Takes a valid value that is in one piece.</summary>
    public IEnumerable<PlanStep> FromValue(ReadOnlyMemory<byte> value, bool mayBeChunked)
    {
        if (IsOneRecord(value.Length) || (!mayBeChunked && FitsRecord(value.Length)))
        {
            _value = value.ToArray();
            yield break;
        }
        if (!mayBeChunked)
            yield return FailAsTooLarge(AnyShard.RecordBytesMax);
        byte[] header = value[..ValuePatch.HeaderBytesOf(kind, value.Span)].ToArray();
        if (!IsPaged(value.Length))
        {
            var content = new MemoryPieces(value[header.Length..], steps.Options.ReplyPieceBytes);
            yield return PlanStep.Run(SendChunks(content, () => header));
            yield break;
        }
        var upload = new PartUpload(steps, _key, ChunkFlags.TreeNode);
        TreeShape shape = steps.Options.Paging.Shape;
        TreeConversion? trees = null;
        while (true)
        {
            yield return steps.Yield(
                () => (trees ??= new TreeConversion(kind, value, shape)).BuildAhead(NodesPerBatch));
            if (!trees!.HasQueuedNode)
                break;
            while (trees.HasQueuedNode && trees.MoveNext())
                yield return upload.Send(trees.Id, trees.Bytes);
        }
        yield return PlanStep.Run(Stage(upload, header, trees.Roots, value.Length - header.Length));
    }

    private bool FitsRecord(long length) => length + _key.Length <= steps.Context.Session.Node.SingleRecordCommandBytes;

    private bool IsOneRecord(long length) =>
        FitsRecord(length) && (length < AnyShard.Chunks.BytesMin || !AnyShard.Chunks.MayChunk(_key));

    private bool IsPaged(long length) =>
        length > UnpagedBytesMax && AnyShard.Paging.MayPage(new RecordKey(0, 0, _key), kind, length);

    private PlanStep FailAsTooLarge(int bytesMax) =>
        steps.Fail($"{ErrorKinds.ValueTooLarge}: the limit is {bytesMax} bytes");

    private byte[] Header()
    {
        using var header = new ByteWriter();
        ElementWriter.WriteHeader(header, Count);
        return header.Written.ToArray();
    }

    /// <param name="content">The content of the value.</param>
    /// <param name="header">Returns the header of the value, once the content has been read.</param>
    /// <param name="unsent">The start of the content, if some has been read already.</param>
    private IEnumerable<PlanStep> SendChunks(IPieceSource content, Func<byte[]> header, ByteWriter? unsent = null)
    {
        var upload = new PartUpload(steps, _key, ChunkFlags.None);
        Chunker splitter = AnyShard.Chunks.Splitter;
        int bytesMax = AnyShard.Chunks.BytesMaxOf(_key) - _key.Length - ChunkedRows.RecordOverheadBytes;
        unsent ??= new ByteWriter();
        List<ChunkId> chunks = [];
        long length = 0;
        while (!content.IsAtEnd || unsent.Length > 0)
        {
            while (!content.IsAtEnd && unsent.Length < splitter.BytesMax)
                yield return content.Read(unsent);
            if (length + unsent.Length > bytesMax || !AnyShard.Chunks.MayChunk(_key))
                yield return FailAsTooLarge(bytesMax);
            int sent = 0;
            for (; unsent.Length - sent >= (content.IsAtEnd ? 1 : splitter.BytesMax); sent += chunks[^1].Length)
            {
                chunks.Add(ChunkId.Of(splitter.FirstChunk(unsent.Written[sent..])));
                yield return upload.Send(chunks[^1], unsent.Written.Slice(sent, chunks[^1].Length));
            }
            unsent.DropFirst(sent);
            length += sent;
        }
        unsent.Dispose();
        yield return upload.Flush();
        SetManifest(new ChunkManifest().WithCheckpoint(header(), chunks, journalBytes: 0), length);
    }

    private IEnumerable<PlanStep> BuildTrees(IPieceSource elements, IPieceSource? names)
    {
        var upload = new PartUpload(steps, _key, ChunkFlags.TreeNode);
        var trees = new TreeAssembly(kind, steps.Options.Paging.Shape);
        yield return PlanStep.Run(Add(elements, trees.AddElements));
        names?.Restart();
        if (names is not null)
            yield return PlanStep.Run(Add(names, trees.AddNames));
        TreeRoots roots = trees.End();
        yield return PlanStep.Run(SendNodes());
        yield return PlanStep.Run(Stage(upload, Header(), roots, roots.Main.Length));

        IEnumerable<PlanStep> Add(IPieceSource source, Action<ReadOnlySpan<byte>> add)
        {
            var piece = new ByteWriter();
            for (; !source.IsAtEnd; piece.Clear())
            {
                yield return source.Read(piece);
                yield return steps.Yield(() => add(piece.Written));
                yield return PlanStep.Run(SendNodes());
            }
            piece.Dispose();
        }

        IEnumerable<PlanStep> SendNodes()
        {
            while (trees.Nodes.TryDequeue(out (ChunkId Id, byte[] Bytes) node))
                yield return upload.Send(node.Id, node.Bytes);
        }
    }

    private IEnumerable<PlanStep> Stage(PartUpload upload, byte[] header, TreeRoots roots, long contentLength)
    {
        yield return PlanStep.Run(upload.Stage(roots));
        SetManifest(
            new ChunkManifest().WithCheckpoint(NameOrder.WithFlag(kind, header), roots, journalBytes: 0),
            contentLength);
    }

    private void SetManifest(ChunkManifest manifest, long contentLength)
    {
        using ByteWriter summary = new(), encoded = new();
        // The version and the expiry time are placeholders, because the write assigns the real ones.
        RowWriter.Value(summary, new Version(1, 0), kind, manifest.Header, expiryMs: 0);
        manifest.WriteManifest(encoded, summary.Written, contentLength);
        _value = encoded.Written.ToArray();
        _isManifest = true;
    }

    private void CountElements(ReadOnlySpan<byte> packed)
    {
        Count += PackedElements.Count(kind, packed);
        if (Count > ElementsMax)
            steps.Fail($"{ErrorKinds.ValueTooLarge}: the limit is {ElementsMax} elements");
    }

    /// <summary>Returns the pieces that have been read already, and then the rest. It can be read only once.</summary>
    private sealed class CountedPieces(ValueUpload upload, Queue<byte[]> first, IPieceSource rest) : IPieceSource
    {
        public bool IsAtEnd => first.Count == 0 && rest.IsAtEnd;

        public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadAndCount(to));

        public void Restart() => throw new InvariantException("the elements of a new value were read twice");

        private IEnumerable<PlanStep> ReadAndCount(ByteWriter to)
        {
            int start = to.Length;
            if (first.TryDequeue(out byte[]? piece))
                to.Write(piece);
            else
                yield return rest.Read(to);
            upload.CountElements(to.Written[start..]);
        }
    }
}
