using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Queries;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>FT.MGET: the fields of each given key, or null if the key is not a document of the index.</summary>
/// <remarks>
/// Each shard runs the collector over its matches, and the partial results are merged into the reply.
/// </remarks>
public sealed class LookupQuery : IndexQuery
{
    private const int BytesPerDocument = 100;

    private readonly byte[][] _keys;
    private readonly SearchLimits _limits;

    private LookupQuery(IndexDefinition definition, byte[][] keys, SearchLimits limits)
        : base(Query.OfKeys(definition, keys))
    {
        _keys = keys;
        _limits = limits;
    }

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? request, [NotNullWhen(false)] out string? error) =>
        SearchException.Try<IndexQuery>(() => Parse(definition, command, limits), out request, out error);

    public override Partial NewPartial() => new LookupPartial(this);

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new LookupPartial(this);
        while (reader.Remaining > 0 && !reader.Failed)
            decoded.PairsByKey[reader.ReadBlob().ToArray()] = reader.ReadBlob().ToArray();
        return reader.IsFullyRead ? decoded : null;
    }

    protected internal override Collector NewCollector() => new Reader(new LookupPartial(this));

    private static LookupQuery Parse(IndexDefinition definition, CommandBuffer command, SearchLimits limits)
    {
        // The keys follow the command name and the index name.
        if (command.Count - 2 > limits.ResultsMax)
            throw limits.TooManyResults();
        byte[][] keys = [.. Enumerable.Range(2, command.Count - 2).Select(index => command[index].ToArray())];
        return new LookupQuery(definition, keys, limits);
    }

    /// <summary>
    /// A partial result. Each document is encoded as two length-prefixed blobs: its key and its field-value pairs.
    /// </summary>
    private sealed class LookupPartial(LookupQuery request) : Partial
    {
        public Dictionary<byte[], byte[]> PairsByKey { get; } = new(BytesComparer.Instance);

        public override void Encode(ByteWriter to)
        {
            foreach ((byte[] key, byte[] pairs) in PairsByKey.OrderBy(entry => entry.Key, BytesComparer.Instance))
            {
                to.WriteBlob(key);
                to.WriteBlob(pairs);
            }
        }

        public override void Merge(Partial other)
        {
            foreach ((byte[] key, byte[] pairs) in ((LookupPartial)other).PairsByKey)
                PairsByKey[key] = pairs;
        }

        public override void WriteReply(ByteWriter to, RespProtocol protocol)
        {
            byte[]?[] documents = [.. request._keys.Select(key => PairsByKey.GetValueOrDefault(key))];
            if (documents.Sum(pairs => pairs?.LongLength ?? 0) > request._limits.MemoryBytesMax)
            {
                to.Error($"ERR The reply needs more than {request._limits.MemoryBytesMax} bytes of memory "
                    + "(search-memory-max): request fewer keys");
                return;
            }
            to.ArrayHeader(documents.Length);
            foreach (byte[]? pairs in documents)
                ReplyMap.Write(pairs is null ? null : Items(pairs), to, protocol);
        }

        private static List<byte[]> Items(byte[] pairs)
        {
            var items = new List<byte[]>();
            for (var reader = new ByteReader(pairs); reader.Remaining > 0 && !reader.Failed;)
                items.Add(reader.ReadBlob().ToArray());
            return items;
        }
    }

    private sealed class Reader(LookupPartial found) : Collector
    {
        public override Partial Result => found;

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            int taken = 0;
            for (; taken < ids.Length && (taken == 0 || !matches.IsBudgetSpent); taken++)
            {
                DocumentRead read = matches.Read(ids[taken], fields: null, out Document document);
                if (read == DocumentRead.Pending)
                    break;
                if (read == DocumentRead.Found)
                    Add(matches.Key(ids[taken]), document, matches);
            }
            return taken;
        }

        private void Add(ReadOnlySpan<byte> key, Document document, Matches matches)
        {
            matches.ChargeMemory(BytesPerDocument + key.Length + (long)document.Bytes.Length);
            using var pairs = new ByteWriter();
            foreach (Document.Pair pair in document)
            {
                pairs.WriteBlob(pair.Name);
                pairs.WriteBlob(pair.Value);
            }
            found.PairsByKey[key.ToArray()] = pairs.Written.ToArray();
        }
    }
}
