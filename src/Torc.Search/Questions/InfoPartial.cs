using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Questions;

/// <summary>
/// The FT.INFO counters that are summed over all shards, in serialization order. <c>Parts</c> counts the shards' local
/// indexes.
/// </summary>
internal enum Figure
{
    Parts,
    Documents,
    Bytes,
    Entries,
    Terms,
    Records,
    Failures,
    KeyBytes,
    DocumentBytes,
    InvertedBytes,
    OrderBytes,
    KeptBytes,
    VectorBytes,
}

/// <summary>
/// The statistics of an index over some shards. Once all are merged, it writes the FT.INFO reply with Redis's field
/// names.
/// </summary>
public sealed class InfoPartial(IndexDefinition definition) : Partial
{
    private const double BytesPerMegabyte = 1024 * 1024;

    private readonly long[] _figures = new long[(int)Figure.VectorBytes + 1];

    public long Documents { get => this[Figure.Documents]; set => this[Figure.Documents] = value; }

    public long Bytes { get => this[Figure.Bytes]; set => this[Figure.Bytes] = value; }

    /// <summary>Whether any of the merged shards is still building the index.</summary>
    public bool IsBuilding { get; set; }

    /// <summary>The build progress from 0 to 1, averaged over the merged shards.</summary>
    public double BuiltShare { get; set; } = 1;

    internal (string Reason, byte[] Key)? LastFailure { get; set; }

    internal long this[Figure figure] { get => _figures[(int)figure]; set => _figures[(int)figure] = value; }

    public override void Encode(ByteWriter to)
    {
        foreach (long figure in _figures)
            to.WriteInt64(figure);
        to.WriteByte(IsBuilding ? (byte)1 : (byte)0);
        to.WriteUInt64(BitConverter.DoubleToUInt64Bits(BuiltShare));
        to.WriteBlob(Encoding.UTF8.GetBytes(LastFailure?.Reason ?? ""));
        to.WriteBlob(LastFailure?.Key);
    }

    public override void Merge(Partial other)
    {
        var more = (InfoPartial)other;
        long own = this[Figure.Parts], added = Math.Max(more[Figure.Parts], more.IsBuilding ? 1 : 0);
        if (own + added > 0)
            BuiltShare = (BuiltShare * own + more.BuiltShare * added) / (own + added);
        for (int index = 0; index < _figures.Length; index++)
            _figures[index] += more._figures[index];
        this[Figure.Parts] = own + added;
        IsBuilding |= more.IsBuilding;
        LastFailure ??= more.LastFailure;
    }

    public override void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        double PerRecord(Figure figure) => (double)this[figure] / Math.Max(this[Figure.Records], 1);
        var reply = new Reply
        {
            { "index_name", Text(definition.Name) },
            { "index_options", definition.Options },
            { "index_definition", Definition() },
            { "attributes", definition.Fields.Select(Attribute).ToArray() },
            { "num_docs", Documents },
            { "max_doc_id", Documents },
            { "num_terms", this[Figure.Terms] },
            { "num_records", this[Figure.Records] },
            { "inverted_sz_mb", this[Figure.InvertedBytes] / BytesPerMegabyte },
            { "vector_index_sz_mb", this[Figure.VectorBytes] / BytesPerMegabyte },
            { "offset_vectors_sz_mb", this[Figure.OrderBytes] / BytesPerMegabyte },
            { "doc_table_size_mb", this[Figure.DocumentBytes] / BytesPerMegabyte },
            { "sortable_values_size_mb", this[Figure.KeptBytes] / BytesPerMegabyte },
            { "key_table_size_mb", this[Figure.KeyBytes] / BytesPerMegabyte },
            { "total_index_memory_sz_mb", Bytes / BytesPerMegabyte },
            { "records_per_doc_avg", (double)this[Figure.Records] / Math.Max(this[Figure.Entries], 1) },
            { "bytes_per_record_avg", PerRecord(Figure.InvertedBytes) },
            { "offsets_per_term_avg", PerRecord(Figure.OrderBytes) / sizeof(int) },
            { "offset_bits_per_record_avg", PerRecord(Figure.OrderBytes) * 8 },
            { "hash_indexing_failures", this[Figure.Failures] },
            { "indexing", IsBuilding ? 1 : 0 },
            { "percent_indexed", IsBuilding ? Math.Min(BuiltShare, 0.999) : 1 },
        };
        if (definition.StopWords != WordSet.EnglishStopWords)
            reply.Add("stopwords_list", definition.StopWords.Words);
        reply.Add("Index Errors", new Reply
        {
            { "indexing failures", this[Figure.Failures] },
            { "last indexing error", LastFailure?.Reason ?? "N/A" },
            { "last indexing error key", LastFailure?.Key ?? Text("N/A") },
        });
        reply.Write(to, protocol);
    }

    internal void Decode(ref ByteReader reader)
    {
        for (int index = 0; index < _figures.Length; index++)
            _figures[index] = reader.ReadInt64();
        (IsBuilding, BuiltShare) = (reader.ReadByte() != 0, BitConverter.UInt64BitsToDouble(reader.ReadUInt64()));
        (string reason, byte[] key) = (Encoding.UTF8.GetString(reader.ReadBlob()), reader.ReadBlob().ToArray());
        LastFailure = reason.Length == 0 ? null : (reason, key);
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text);

    private static string Upper(Enum value) => value.ToString().ToUpperInvariant();

    private static Reply Attribute(Field field)
    {
        (bool Holds, string Name)[] flags =
        [
            (field.IsCaseSensitive, "CASESENSITIVE"), (field.IsSortable, "SORTABLE"),
            (field.IsUnnormalized || (field.IsSortable && field.Type == FieldType.Numeric), "UNF"),
            (!field.IsStemmed, "NOSTEM"), (!field.IsIndexed, "NOINDEX"), (field.HasSuffixTrie, "WITHSUFFIXTRIE"),
            (field.IndexesEmpty, "INDEXEMPTY"), (field.IndexesMissing, "INDEXMISSING"),
        ];
        var attribute = new Reply { Flags = [.. flags.Where(flag => flag.Holds).Select(flag => flag.Name)] };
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
            attribute.AddRange([("M", graph.Links), ("ef_construction", graph.BuildBreadth)]);
        if (field.Vector is { Algorithm: VectorAlgorithm.SvsVamana } vamana)
        {
            attribute.Add("graph_max_degree", 2 * vamana.Links);
            attribute.Add("construction_window_size", vamana.BuildBreadth);
            attribute.Add("compression", "NO_COMPRESSION");
        }
        return attribute;
    }

    private Reply Definition()
    {
        var reply = new Reply
        {
            { "key_type", Upper(definition.On) },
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
