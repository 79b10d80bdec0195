using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>The FT.INFO counters that are summed over all shards, in serialization order.</summary>
internal enum IndexCounter
{
    LocalIndexes,
    Documents,
    Bytes,
    DocumentIdsInUse,
    Terms,
    Postings,
    Failures,
    KeyBytes,
    DocumentBytes,
    InvertedBytes,
    PositionBytes,
    StoredBytes,
    VectorBytes,
}

/// <summary>
/// The statistics of an index over some shards. Once all are merged, it writes the FT.INFO reply with Redis's field
/// names.
/// </summary>
public sealed class InfoPartial(IndexDefinition definition) : Partial
{
    private const double BytesPerMegabyte = 1024 * 1024;

    private readonly long[] _counters = new long[(int)IndexCounter.VectorBytes + 1];

    public long Documents { get => this[IndexCounter.Documents]; set => this[IndexCounter.Documents] = value; }

    public long Bytes { get => this[IndexCounter.Bytes]; set => this[IndexCounter.Bytes] = value; }

    /// <summary>Whether any of the merged shards is still building the index.</summary>
    public bool IsBuilding { get; set; }

    /// <summary>The build progress from 0 to 1, averaged over the merged shards.</summary>
    public double BuildProgress { get; set; } = 1;

    internal (string Reason, byte[] Key)? LastFailure { get; set; }

    internal long this[IndexCounter counter] { get => _counters[(int)counter]; set => _counters[(int)counter] = value; }

    public override void Encode(ByteWriter to)
    {
        foreach (long counter in _counters)
            to.WriteInt64(counter);
        to.WriteByte(IsBuilding ? (byte)1 : (byte)0);
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(BuildProgress));
        to.WriteBlob(Encoding.UTF8.GetBytes(LastFailure?.Reason ?? ""));
        to.WriteBlob(LastFailure?.Key);
    }

    public override void Merge(Partial other)
    {
        var incoming = (InfoPartial)other;
        long own = this[IndexCounter.LocalIndexes], added = Math.Max(incoming[IndexCounter.LocalIndexes], incoming.IsBuilding ? 1 : 0);
        if (own + added > 0)
            BuildProgress = (BuildProgress * own + incoming.BuildProgress * added) / (own + added);
        for (int index = 0; index < _counters.Length; index++)
            _counters[index] += incoming._counters[index];
        this[IndexCounter.LocalIndexes] = own + added;
        IsBuilding |= incoming.IsBuilding;
        LastFailure ??= incoming.LastFailure;
    }

    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        double PerRecord(IndexCounter counter) => (double)this[counter] / Math.Max(this[IndexCounter.Postings], 1);
        var reply = new ReplyMap
        {
            { "index_name", Text(definition.Name) },
            { "index_options", definition.Options },
            { "index_definition", Definition() },
            { "attributes", definition.Fields.Select(Attribute).ToArray() },
            { "num_docs", Documents },
            { "max_doc_id", Documents },
            { "num_terms", this[IndexCounter.Terms] },
            { "num_records", this[IndexCounter.Postings] },
            { "inverted_sz_mb", this[IndexCounter.InvertedBytes] / BytesPerMegabyte },
            { "vector_index_sz_mb", this[IndexCounter.VectorBytes] / BytesPerMegabyte },
            { "offset_vectors_sz_mb", this[IndexCounter.PositionBytes] / BytesPerMegabyte },
            { "doc_table_size_mb", this[IndexCounter.DocumentBytes] / BytesPerMegabyte },
            { "sortable_values_size_mb", this[IndexCounter.StoredBytes] / BytesPerMegabyte },
            { "key_table_size_mb", this[IndexCounter.KeyBytes] / BytesPerMegabyte },
            { "total_index_memory_sz_mb", Bytes / BytesPerMegabyte },
            { "records_per_doc_avg", (double)this[IndexCounter.Postings] / Math.Max(this[IndexCounter.DocumentIdsInUse], 1) },
            { "bytes_per_record_avg", PerRecord(IndexCounter.InvertedBytes) },
            { "offsets_per_term_avg", PerRecord(IndexCounter.PositionBytes) / sizeof(int) },
            { "offset_bits_per_record_avg", PerRecord(IndexCounter.PositionBytes) * 8 },
            { "hash_indexing_failures", this[IndexCounter.Failures] },
            { "indexing", IsBuilding ? 1 : 0 },
            { "percent_indexed", IsBuilding ? Math.Min(BuildProgress, 0.999) : 1 },
        };
        if (definition.StopWords != WordSet.EnglishStopWords)
            reply.Add("stopwords_list", definition.StopWords.Words);
        reply.Add("Index Errors", new ReplyMap
        {
            { "indexing failures", this[IndexCounter.Failures] },
            { "last indexing error", LastFailure?.Reason ?? "N/A" },
            { "last indexing error key", LastFailure?.Key ?? Text("N/A") },
        });
        reply.Write(to, protocol);
    }

    internal void Decode(ref ByteReader reader)
    {
        for (int index = 0; index < _counters.Length; index++)
            _counters[index] = reader.ReadInt64();
        (IsBuilding, BuildProgress) = (reader.ReadByte() != 0, BitConverter.UInt64BitsToDouble(reader.ReadUInt64()));
        (string reason, byte[] key) = (Encoding.UTF8.GetString(reader.ReadBlob()), reader.ReadBlob().ToArray());
        LastFailure = reason.Length == 0 ? null : (reason, key);
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text);

    private static string Upper(Enum value) => value.ToString().ToUpperInvariant();

    private static ReplyMap Attribute(Field field)
    {
        (bool Holds, string Name)[] flags =
        [
            (field.IsCaseSensitive, "CASESENSITIVE"), (field.IsSortable, "SORTABLE"),
            (field.SortsCaseSensitively || (field.IsSortable && field.Type == FieldType.Numeric), "UNF"),
            (!field.IsStemmed, "NOSTEM"), (!field.IsIndexed, "NOINDEX"), (field.HasSuffixTrie, "WITHSUFFIXTRIE"),
            (field.IndexesEmpty, "INDEXEMPTY"), (field.IndexesMissing, "INDEXMISSING"),
        ];
        var attribute = new ReplyMap { Flags = [.. flags.Where(flag => flag.Holds).Select(flag => flag.Name)] };
        attribute.AddRange([("identifier", field.Path.Name), ("attribute", Text(field.Name)), ("type", Upper(field.Type))]);
        if (field.Type == FieldType.Text)
            attribute.Add("WEIGHT", field.Weight);
        if (field.Type == FieldType.Tag)
            attribute.Add("SEPARATOR", field.Separator is byte separator ? new[] { separator } : []);
        if (field.Vector is { } vector)
        {
            attribute.AddRange([("algorithm", vector.AlgorithmName), ("data_type", Upper(vector.Element))]);
            attribute.AddRange([("dim", vector.Dimensions), ("distance_metric", Upper(vector.Metric))]);
        }
        if (field.Vector is { Algorithm: VectorAlgorithm.Hnsw } graph)
            attribute.AddRange([("M", graph.NeighborsMax), ("ef_construction", graph.EfConstruction)]);
        if (field.Vector is { Algorithm: VectorAlgorithm.SvsVamana } vamana)
        {
            attribute.Add("graph_max_degree", 2 * vamana.NeighborsMax);
            attribute.Add("construction_window_size", vamana.EfConstruction);
            attribute.Add("compression", vamana.CompressionName ?? "NO_COMPRESSION");
        }
        return attribute;
    }

    private ReplyMap Definition()
    {
        var reply = new ReplyMap
        {
            { "key_type", Upper(definition.KeyType) },
            { "prefixes", definition.Prefixes },
            { "filter", definition.FilterText is { } filter ? Text(filter) : null },
            { "default_language", definition.Language == Language.English ? null : definition.Language.ToString().ToLowerInvariant() },
            { "language_field", definition.LanguagePath?.Name },
            { "default_score", definition.Score },
            { "score_field", definition.ScorePath?.Name },
            { "payload_field", definition.PayloadPath?.Name },
        };
        reply.RemoveAll(pair => pair.Value is null);
        return reply;
    }
}
