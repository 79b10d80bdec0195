using Torc.Base;
using Torc.Search.Indexing;
using Torc.Search.Matching;
using Torc.Search.Queries;

namespace Torc.Search.Running;

/// <summary>
/// The corpus statistics for scoring: the number of documents, their total length, and the document frequency of each
/// query word. Each shard ranks by its own statistics. The merge sums them and scores the hits again, so that scores
/// from different shards are comparable.
/// </summary>
internal sealed class CorpusStats(Query query)
{
    /// <summary>BM25's k1 and b (Robertson and Zaragoza, 2009), with the values that Lucene and Redis use.</summary>
    private const double Saturation = 1.2;
    private const double LengthWeight = 0.75;

    private readonly long[] _docFrequencies = new long[query.ScoredClauses.Count];
    private long _documents;
    private long _length;
    private double[]? _weights;

    public void Add(long documents, long length, Func<int, long> docFrequency)
    {
        (_documents, _length, _weights) = (_documents + documents, _length + length, null);
        for (int index = 0; index < _docFrequencies.Length; index++)
            _docFrequencies[index] += docFrequency(index);
    }

    public void Add(CorpusStats other) => Add(other._documents, other._length, index => other._docFrequencies[index]);

    public void Encode(ByteWriter to)
    {
        foreach (long value in (long[])[_documents, _length, .. _docFrequencies])
            to.WriteInt64(value);
    }

    public void Decode(ref ByteReader reader)
    {
        (_documents, _length) = (reader.ReadInt64(), reader.ReadInt64());
        for (int index = 0; index < _docFrequencies.Length; index++)
            _docFrequencies[index] = reader.ReadInt64();
    }

    /// <param name="inputs">The result of <see cref="Scoring.ScoreInputsOf"/>.</param>
    public double Score(ReadOnlySpan<float> inputs)
    {
        Scorer scorer = query.Options.Scorer;
        if (_docFrequencies.Length == 0 || scorer == Scorer.DocumentScore)
            return inputs[0];
        _weights ??= [.. _docFrequencies.Select((docFrequency, index) => query.ScoredClauses[index].Weight * Weight(Math.Clamp(docFrequency, 1, Math.Max(_documents, 1))))];
        double norm = inputs[1], sum = 0;
        double halfSaturation = Saturation * (1 - LengthWeight + LengthWeight * norm * _documents / Math.Max(_length, 1));
        for (int index = 0; index < _weights.Length; index++)
        {
            double frequency = inputs[2 + index];
            sum += frequency == 0 ? 0 : _weights[index] * scorer switch
            {
                Scorer.Bm25 or Scorer.Bm25Tanh => frequency * (Saturation + 1) / (frequency + halfSaturation),
                Scorer.DisMax => frequency,
                _ => frequency / Math.Max(norm, 1),
            };
        }
        // The BM25STD.TANH scorer maps the score into the range 0 to 1, with Redis's default divisor of 4.
        return scorer == Scorer.DisMax ? sum : scorer == Scorer.Bm25Tanh ? Math.Tanh(sum * inputs[0] / 4) : sum * inputs[0];
    }

    private double Weight(long docFrequency) => query.Options.Scorer switch
    {
        Scorer.Bm25 or Scorer.Bm25Tanh => Math.Log(1 + (Math.Max(_documents - docFrequency, 0) + 0.5) / (docFrequency + 0.5)),
        Scorer.DisMax => 1,
        _ => Math.Floor(Math.Log2(1 + (double)Math.Max(_documents, 1) / docFrequency)),
    };
}

/// <summary>Scores the documents that a query matches on one shard.</summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
/// </remarks>
internal sealed class Scoring
{
    private readonly Matches _matches;
    private readonly float[] _inputs;
    private readonly Dictionary<int, int> _counts = [];

    public Scoring(Matches matches)
    {
        (_matches, _inputs, Stats) = (matches, new float[2 + matches.Plan.Scored.Count], new CorpusStats(matches.Query));
        Stats.Add(matches.IndexContents.Documents.UsedIds.Count, matches.IndexContents.TotalLength, index => matches.Plan.Scored[index].EstimatedMatches);
    }

    public CorpusStats Stats { get; }

    public double Score(int id) => _inputs.Length == 2 ? (float)_matches.IndexContents.Score(id) : Stats.Score(ScoreInputsOf(id));

    /// <summary>
    /// Returns the inputs of the scoring formula: the document's base score, its norm (length or highest term
    /// frequency), and the term frequency of each scored clause. The span is valid until the next call.
    /// </summary>
    public ReadOnlySpan<float> ScoreInputsOf(int id)
    {
        IReadOnlyList<TermsMatcher> scored = _matches.Plan.Scored;
        _inputs[0] = (float)_matches.IndexContents.Score(id);
        _inputs[1] = _matches.Query.Options.Scorer == Scorer.TfIdf ? HighestFrequency(id) : _matches.IndexContents.WeightedLength(id);
        for (int index = 0; index < scored.Count; index++)
            _inputs[2 + index] = scored[index].Frequency(id);
        return _inputs;
    }

    private float HighestFrequency(int id)
    {
        double highest = 0;
        foreach (TextField text in _matches.IndexContents.Fields.OfType<TextField>())
        {
            _counts.Clear();
            foreach (int term in text.TermsByDocument[id])
                highest = Math.Max(highest, term == TermField.ValueSeparator ? 0 : text.Field.Weight * (_counts[term] = _counts.GetValueOrDefault(term) + 1));
            _matches.ChargeWork(4 + 2 * text.TermsByDocument[id].Length);
        }
        return (float)highest;
    }
}
