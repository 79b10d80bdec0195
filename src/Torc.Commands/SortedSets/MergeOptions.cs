using Torc.Commands.Collections;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>How a member's scores in several sets are combined.</summary>
internal enum Aggregate
{
    Sum,
    Min,
    Max,

    /// <summary>The sum of the weights of the sets that contain the member.</summary>
    Count,
}

/// <summary>The arguments of ZUNION, ZINTER, ZDIFF and their STORE variants, starting at numkeys.</summary>
internal struct MergeOptions
{
    private int _weightsAt;

    /// <summary>The argument position of the first source key.</summary>
    public int KeysAt { readonly get; private set; }

    public int KeyCount { readonly get; private set; }

    public Aggregate Aggregate { readonly get; private set; }

    public bool WithScores { readonly get; private set; }

    /// <param name="request">The command to validate.</param>
    /// <param name="at">The argument position of numkeys.</param>
    /// <param name="combination">The set operation. A difference accepts neither WEIGHTS nor AGGREGATE.</param>
    /// <param name="reply">Receives the error.</param>
    public static bool Accepts(Request request, int at, Combination combination, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (!ArgumentText.TryInteger(arguments[at], out long keys))
            reply.Error(CommandErrors.NotInteger);
        else if (keys < 1)
            reply.Error(CommandErrors.NoInputKey(request.Spec));
        else if (keys > arguments.Count - at - 1 || !TryParse(arguments, at, combination, isStoring: at == 2, out MergeOptions options))
            reply.Error(CommandErrors.Syntax);
        else if (!options.HasValidWeights(arguments))
            reply.Error("ERR weight value is not a float"u8);
        else
            return true;
        return false;
    }

    public static bool TryParse(CommandBuffer arguments, int at, Combination combination, bool isStoring, out MergeOptions options)
    {
        options = new MergeOptions { KeysAt = at + 1, KeyCount = (int)ArgumentText.Integer(arguments[at]) };
        bool allowsWeights = combination != Combination.Difference;
        for (int i = options.KeysAt + options.KeyCount; i < arguments.Count; i++)
        {
            if (allowsWeights && arguments[i].Is("WEIGHTS"u8) && arguments.Count - i > options.KeyCount)
            {
                options._weightsAt = i + 1;
                i += options.KeyCount;
            }
            else if (allowsWeights && arguments[i].Is("AGGREGATE"u8) && i + 1 < arguments.Count && AggregateOf(arguments[i + 1]) is { } aggregate)
            {
                options.Aggregate = aggregate;
                i++;
            }
            else if (!isStoring && arguments[i].Is("WITHSCORES"u8))
            {
                options.WithScores = true;
            }
            else
            {
                return false;
            }
        }
        return true;
    }

    /// <summary>
    /// Orders the sources from smallest to largest, as Redis does, because the order affects rounding and sums of
    /// infinities.
    /// </summary>
    public static int[] OrderOf(Combination combination, int sources, Func<int, long> countOf)
    {
        IEnumerable<int> order = Enumerable.Range(0, sources);
        return [.. combination == Combination.Difference ? order : order.OrderBy(countOf)];
    }

    /// <summary>Returns the weight of the source key with the given index.</summary>
    public readonly double Weight(CommandBuffer arguments, int key)
    {
        double weight = 1;
        Check.That(_weightsAt == 0 || ArgumentText.TryDouble(arguments[_weightsAt + key], out weight));
        return weight;
    }

    /// <summary>Aggregates two scores. The sum of opposite infinities is 0, as in Redis.</summary>
    public readonly double CombineScores(double left, double right) => Aggregate switch
    {
        Aggregate.Min => right < left ? right : left, // keeps left if right is NaN
        Aggregate.Max => right > left ? right : left,
        _ => double.IsNaN(left + right) ? 0 : left + right,
    };

    private readonly bool HasValidWeights(CommandBuffer arguments)
    {
        for (int key = 0; key < KeyCount && _weightsAt > 0; key++)
        {
            if (!ArgumentText.TryDouble(arguments[_weightsAt + key], out _))
                return false;
        }
        return true;
    }

    private static Aggregate? AggregateOf(ReadOnlySpan<byte> word)
    {
        if (word.Is("SUM"u8))
            return Aggregate.Sum;
        if (word.Is("MIN"u8))
            return Aggregate.Min;
        if (word.Is("COUNT"u8))
            return Aggregate.Count;
        return word.Is("MAX"u8) ? Aggregate.Max : null;
    }
}
