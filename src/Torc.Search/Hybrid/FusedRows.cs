using Torc.Base;
using Torc.Search.Aggregates;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Requests;

namespace Torc.Search.Hybrid;

/// <summary>
/// Joins the merged text and vector rankings of FT.HYBRID by key, and yields one row with its scores for each document
/// in either of them. The rows come in no useful order, because the pipeline sorts them.
/// </summary>
internal sealed class FusedRows(HybridQuery query, SearchPartial text, SearchPartial vector, Budget budget) : RowSource
{
    private const int WorkPerHit = 20;

    private readonly VectorMetric _metric = query.VectorSearch.Query.VectorTargets[0].Field.Vector!.Metric;

    /// <summary>The position in the vector ranking of each key that has not been yielded yet.</summary>
    private readonly Dictionary<byte[], int> _vectorPositions = new(BytesComparer.Instance);

    private bool _isRanked;
    private int _indexedVectorHits;
    private int _nextText;
    private int _nextVector;

    public override bool PrepareOutput()
    {
        if (!_isRanked)
        {
            Rank();
            return false;
        }
        budget.AddWork(WorkPerHit);
        if (_indexedVectorHits == vector.Hits.Count)
            return true;
        _vectorPositions[vector.Hits[_indexedVectorHits].Key] = _indexedVectorHits;
        _indexedVectorHits++;
        return false;
    }

    public override bool TryGetNext(Span<Value> row)
    {
        if (_nextText < text.Hits.Count)
        {
            Hit hit = text.Hits[_nextText];
            Placing? nearness = _vectorPositions.Remove(hit.Key, out int position) ? VectorPlacing(position) : null;
            Fill(row, hit, TextPlacing(_nextText++), nearness);
            return true;
        }
        for (; _nextVector < vector.Hits.Count; _nextVector++)
        {
            Hit hit = vector.Hits[_nextVector];
            if (_vectorPositions.Remove(hit.Key))
            {
                Fill(row, hit, null, VectorPlacing(_nextVector++));
                return true;
            }
        }
        return false;
    }

    private static Value ScoreOf(Placing? placing) => placing is { } found ? Value.Of(found.Score) : Value.Missing;

    private void Rank()
    {
        _isRanked = true;
        if (text.IsOverLimit || vector.IsOverLimit)
        {
            budget.Fail($"The query asks for more than {query.Limits.RowsMax} results (search-results-max): "
                + "use a smaller WINDOW");
            return;
        }
        budget.AddWork(WorkPerHit * (text.Hits.Count + (long)vector.Hits.Count));
        text.Trim();
        vector.Trim();
    }

    private Placing TextPlacing(int position)
    {
        double score = query.HasTextScores ? text.Hits[position].SortNumber : 0;
        double best = text.Hits[0].SortNumber;
        return new Placing(position + 1, query.NormalizesTextScores && best > 0 ? score / best : score);
    }

    /// <summary>
    /// Converts a distance to a similarity, which is at most 1 for unit vectors. The distance for IP and COSINE is 1
    /// minus the dot product.
    /// </summary>
    private Placing VectorPlacing(int position)
    {
        double distance = vector.Hits[position].SortNumber;
        return new Placing(position + 1, _metric == VectorMetric.L2 ? 1 / (1 + distance) : (2 - distance) / 2);
    }

    private void Fill(Span<Value> row, Hit hit, Placing? byText, Placing? byVector)
    {
        if (!HitRows.TryRead(hit, query.Pipeline, row))
            budget.Fail("another node sent an invalid partial result: run the command again");
        budget.AddWorkForBytes(hit.FieldPairs.Length);
        int[] slots = query.Pipeline.ScoreSlots;
        row[slots[(int)HybridScore.Text]] = ScoreOf(byText);
        row[slots[(int)HybridScore.Vector]] = ScoreOf(byVector);
        row[slots[(int)HybridScore.Combined]] = Value.Of(query.Fusion.Score(byText, byVector));
    }
}
