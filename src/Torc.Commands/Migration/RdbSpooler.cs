// Reads a large collection of an RDB file in batches. The file does not say how long a value is, so the spooler scans
// batch after batch, and opens a scratch file only if the value exceeds the size limit in SpoolOptions. It decodes each
// batch as if it were a whole value, so the elements pass the same checks as those of a small collection.

using Torc.Commands.Arrays;
using Torc.Commands.Dumps;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Core.Spooling;
using Torc.Node.Replication.Paging;

namespace Torc.Commands.Migration;

/// <param name="input">The file.</param>
/// <param name="scanner">Reads from that input.</param>
/// <param name="options">The sizes and the scratch file.</param>
/// <param name="release">Adds the retained input to the file's checksum, and releases it.</param>
internal sealed class RdbSpooler(SourceInput input, RdbScanner scanner, SpoolOptions options, Action release)
    : IDisposable
{
    private readonly List<(Range Bytes, ulong Elements)> _batches = []; // ranges of the retained input
    private DumpType _type;
    private ulong _left;
    private Stream? _file;
    private Range _arrayHead; // of the retained input

    /// <summary>
    /// Returns the kind of a collection that can be spooled, or None. Redis uses its other encodings only for short
    /// values, and a hash with field TTLs is converted in memory.
    /// </summary>
    public static RowKind KindOf(DumpType type) => type switch
    {
        DumpType.List or DumpType.ZipLists or DumpType.ListPacks => RowKind.List,
        DumpType.Array => RowKind.Array,
        DumpType.Set => RowKind.Set,
        DumpType.Hash => RowKind.Hash,
        DumpType.OldSortedSet or DumpType.SortedSet => RowKind.SortedSet,
        _ => RdbScanner.IsStream(type) ? RowKind.Stream : RowKind.None,
    };

    /// <summary>
    /// Returns true if the value is long, and <see cref="Finish"/> has to read the rest. Otherwise the whole value has
    /// been scanned, and is retained by the input.
    /// </summary>
    public bool TryBegin(DumpType type)
    {
        _type = type;
        _left = scanner.ReadNumber();
        _batches.Clear();
        int headStart = input.Retained.Length;
        if (type == DumpType.Array)
            scanner.SkipArrayHead();
        _arrayHead = headStart..input.Retained.Length;
        long limit = scanner.UncompressedOffset + options.InMemoryBytesMax;
        while (_left > 0 && scanner.UncompressedOffset < limit)
            ScanBatch();
        _file = _left > 0 ? options.OpenFile() : null;
        if (_file is not null)
            return true;
        while (_left > 0)
            ScanBatch();
        if (RdbScanner.IsStream(type))
            scanner.SkipStreamEnd(type);
        return false;
    }

    /// <summary>Reads to the end of the value. Returns null if it is damaged.</summary>
    public SavedValue? Finish(byte[] key, long expiryMs)
    {
        var collection = new SpooledCollection(KindOf(_type), _file!);
        ArrayDump? array = _type == DumpType.Array ? new ArrayDump() : null;
        bool isValid = array is null || TryAddArrayHead(collection);
        while (_batches.Count > 0 || _left > 0)
        {
            isValid = isValid && _batches.TrueForAll(batch => array is null
                ? TryAdd(collection, batch.Bytes, batch.Elements)
                : TryAddToArray(collection, array, batch.Bytes, (int)batch.Elements));
            _batches.Clear();
            release();
            if (_left > 0)
                ScanBatch();
        }
        if (collection.Kind == RowKind.Stream)
            scanner.SkipStreamEnd(_type);
        if (!isValid || !(collection.Kind == RowKind.Stream ? TryEndStream(collection) : collection.TryEnd()))
            return null;
        var head = new ValueHead(collection.Kind, expiryMs);
        return new SavedValue(key, head, collection.Header.ToArray()) { PagedContent = new Content(collection) };
    }

    /// <summary>Deletes the scratch file of the last value. The spooler can be used again.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    private void ScanBatch()
    {
        int start = input.Retained.Length;
        long limit = scanner.UncompressedOffset + options.BatchBytes;
        ulong count = 0;
        for (; count < _left && scanner.UncompressedOffset < limit; count++)
            scanner.SkipElement(_type);
        _left -= count;
        _batches.Add((start..input.Retained.Length, count));
    }

    private bool TryAdd(SpooledCollection collection, Range bytes, ulong elements)
    {
        using ByteWriter encoded = new(), batch = new();
        DumpWriter.Number(encoded, elements);
        encoded.Write(input.Retained[bytes]);
        DumpReader reader = new(encoded.Written, SourceInput.RecordBytesMax), again = reader;
        bool isStream = collection.Kind == RowKind.Stream;
        bool isRead = isStream
            ? StreamDump.TryReadBatch(ref reader, batch)
            : ElementDump.TryRead(ref reader, _type, collection.Kind, batch);
        return isRead
            ? TrySpool(collection, batch)
            : !isStream && ElementDump.IsEmpty(ref again, _type, collection.Kind);
    }

    private bool TryAddArrayHead(SpooledCollection collection)
    {
        using var batch = new ByteWriter();
        var reader = new DumpReader(input.Retained[_arrayHead], 0);
        ElementWriter.WriteHeader(batch, 1);
        return ArrayDump.TryReadHead(ref reader, batch) && TrySpool(collection, batch);
    }

    private bool TryAddToArray(SpooledCollection collection, ArrayDump array, Range bytes, int elements)
    {
        using var batch = new ByteWriter();
        var reader = new DumpReader(input.Retained[bytes], SourceInput.RecordBytesMax);
        ElementWriter.WriteHeader(batch, elements);
        return array.TryReadElements(ref reader, elements, batch) && TrySpool(collection, batch);
    }

    private static bool TrySpool(SpooledCollection collection, ByteWriter batch)
    {
        try
        {
            return collection.TryAdd(batch.Written.ToArray());
        }
        catch (IOException error)
        {
            // An IOException would count as a lost connection to the source, and be retried.
            throw new MigrationException("a large collection cannot be written to the work directory "
                + $"({error.Message}). Use --work-dir with a directory that has room for twice the largest collection");
        }
    }

    private bool TryEndStream(SpooledCollection stream)
    {
        using var rest = new ByteWriter();
        var reader = new DumpReader(input.Retained, SourceInput.RecordBytesMax);
        if (!StreamDump.TryReadEnd(ref reader, _type, new(stream.Count, stream.FirstId, stream.LastId), rest))
            return false;
        stream.EndStream(rest.Written);
        return true;
    }

    private sealed class Content(SpooledCollection collection) : IPagedContent
    {
        public long ContentLength => collection.ContentLength;

        public IEnumerable<ReadOnlyMemory<byte>> Pieces() => collection.Pieces();

        public ValueTrees ForUpload() => new(
            collection.Nodes(new PagingOptions().Shape),
            () => ValueTrees.ManifestOf(collection.Kind, collection.Header.ToArray(), collection.Roots, ContentLength));
    }
}
