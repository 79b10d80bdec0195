using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Vectors;

namespace Torc.Search.Indexing;

/// <summary>The index of a VECTOR field: the vectors and, unless the algorithm is FLAT, their HNSW graph.</summary>
internal sealed class VectorField : FieldIndex
{
    public VectorField(Field field, ulong seed)
        : base(field)
    {
        Vectors = new VectorStore(field.Vector!);
        Graph = field.Vector!.Algorithm != VectorAlgorithm.Flat ? new NeighborGraph(Vectors, seed) : null;
    }

    public VectorStore Vectors { get; }

    public NeighborGraph? Graph { get; }

    public override long Bytes => DocumentsWithValue.Count * 8L + Vectors.Bytes + (Graph?.Bytes ?? 0);

    public override string ExpectedFormat => $"{Vectors.Options.Dimensions} finite numbers of type {Vectors.Options.Element.ToString().ToUpperInvariant()}";

    public override bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context)
    {
        context.Scratch.Clear();
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            if (!VectorCodec.TryConvert(reader.ReadBlob(), Vectors.Options, context.Scratch))
                return false;
        }
        if (Vectors.Set(id, context.Scratch.Written))
            Graph?.MarkChanged(id);
        return true;
    }
}
