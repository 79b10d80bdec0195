using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Running;

namespace Torc.Search.Requests;

/// <summary>
/// Implements FT.INFO. Documents are counted as in a search. The other statistics cover the entire local index of each
/// shard that is queried.
/// </summary>
/// <remarks>
/// An index part is one shard's local index. Each shard runs the collector over its matches, and the partial results
/// are merged into the reply.
/// </remarks>
public sealed class InfoQuery(IndexDefinition definition) : IndexQuery(Query.All(definition))
{
    internal override bool HasDocumentLimit => false;

    public override Partial NewPartial() => new InfoPartial(Definition);

    public override Partial? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var decoded = new InfoPartial(Definition);
        decoded.Decode(ref reader);
        return reader.IsFullyRead ? decoded : null;
    }

    protected internal override Collector NewCollector() => new Counter(new InfoPartial(Definition));

    private sealed class Counter(InfoPartial info) : Collector
    {
        public override Partial Result => info;

        public override int Collect(ReadOnlySpan<int> ids, Matches matches)
        {
            info.Documents += ids.Length;
            return ids.Length;
        }

        public override bool Finish(Matches matches)
        {
            IndexPart part = matches.Part;
            DocumentTable documents = part.Contents.Documents;
            info.Bytes = part.Bytes;
            info[IndexCounter.LocalIndexes] = 1;
            info[IndexCounter.Failures] = part.Failures;
            info[IndexCounter.DocumentIdsInUse] = documents.UsedIds.Count;
            info[IndexCounter.KeyBytes] = documents.Keys.Bytes;
            info[IndexCounter.DocumentBytes] = documents.Bytes - documents.Keys.Bytes;
            info.LastFailure = part.LastFailure;
            foreach (FieldIndex index in part.Contents.Fields)
                Add(index);
            return true;
        }

        private void Add(FieldIndex index)
        {
            long storedBytes = index.OriginalTexts?.Bytes ?? 0, positionBytes = index is TextField text ? text.TermsByDocument.Bytes : 0;
            info[IndexCounter.Terms] += index is TextField words ? words.Terms.Count : 0;
            info[IndexCounter.Postings] += index is TermField terms ? terms.Postings.TotalMembers : index.DocumentsWithValue.Count;
            info[IndexCounter.StoredBytes] += storedBytes;
            info[IndexCounter.PositionBytes] += positionBytes;
            info[index is VectorField ? IndexCounter.VectorBytes : IndexCounter.InvertedBytes] += index.Bytes - storedBytes - positionBytes;
        }
    }
}
