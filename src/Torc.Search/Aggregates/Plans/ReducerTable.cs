using System.Globalization;
using Torc.Base;
using Torc.Search.Aggregates.Reducers;
using Torc.Search.Definitions;

namespace Torc.Search.Aggregates.Plans;

internal delegate Reducer ReducerFactory(Budget budget, SeededRandom random);

/// <summary>Looks up the function of a REDUCE clause, and validates its arguments.</summary>
internal static class ReducerTable
{
    private const string Names = "AVG COUNT COUNT_DISTINCT COUNT_DISTINCTISH FIRST_VALUE MAX MIN QUANTILE RANDOM_SAMPLE STDDEV SUM TOLIST";

    /// <param name="slotOf">Returns a property's row slot, and throws if there is no such property.</param>
    /// <param name="orderOfRows">
    /// Returns the rows' sort keys. It is called only for a reducer that depends on the order.
    /// </param>
    public static ReducerFactory Parse(ReduceClause reduce, Func<string, int> slotOf, Func<SortKey[]> orderOfRows)
    {
        string function = reduce.Function.ToUpperInvariant();
        List<string> words = reduce.Arguments;
        if (!Names.Split(' ').Contains(function))
            throw new SearchException($"ERR No such reducer: {reduce.Function}: expected one of {Names}");
        if (function == "COUNT")
            return words.Count == 0 ? (budget, _) => new CountReducer(budget) : throw BadArguments(function, "none: REDUCE COUNT 0");
        int slot = words.Count > 0 ? slotOf(Planner.StripAtSign(words[0])) : throw BadArguments(function, "a property");
        switch (function)
        {
            case "QUANTILE":
                // An optional third argument, RediSearch's resolution, is ignored.
                return words.Count is 2 or 3
                    && double.TryParse(words[1], NumberStyles.Float, CultureInfo.InvariantCulture, out double quantile)
                    && quantile is >= 0 and <= 1
                    ? OfNumbers(slot, new QuantileState(quantile))
                    : throw BadArguments(function, "a property, and a number between 0 and 1");
            case "RANDOM_SAMPLE":
                return words.Count == 2
                    && int.TryParse(words[1], NumberStyles.None, CultureInfo.InvariantCulture, out int size)
                    && size <= SampleReducer.SizeMax
                    ? (budget, random) => new SampleReducer(slot, size, random, budget)
                    : throw BadArguments(function, $"a property, and a size of at most {SampleReducer.SizeMax}");
            case "FIRST_VALUE":
                string direction = words.Count == 4 ? words[3].ToUpperInvariant() : "ASC";
                if (words.Count is 2 or > 4 || direction is not ("ASC" or "DESC") || (words.Count > 1 && words[1].ToUpperInvariant() != "BY"))
                    throw BadArguments(function, "a property, optionally followed by BY, a property, and ASC or DESC");
                var order = new RowOrder(words.Count == 1
                    ? orderOfRows()
                    : [new SortKey(slotOf(Planner.StripAtSign(words[2])), direction == "DESC"), .. orderOfRows()]);
                return (budget, _) => new FirstReducer(slot, order, budget);
            default:
                return words.Count == 1 ? OfOneProperty(function, slot) : throw BadArguments(function, "one property");
        }
    }

    private static ReducerFactory OfOneProperty(string function, int slot) => function switch
    {
        "SUM" or "AVG" => OfNumbers(slot, new SumState(isAverage: function == "AVG")),
        "MIN" or "MAX" => OfNumbers(slot, new MinMaxState(isMin: function == "MIN")),
        "STDDEV" => OfNumbers(slot, default(DeviationState)),
        "COUNT_DISTINCTISH" => (budget, _) => new EstimateReducer(slot, budget),
        _ => (budget, _) => new DistinctReducer(slot, isList: function == "TOLIST", budget),
    };

    private static ReducerFactory OfNumbers<TState>(int slot, TState empty)
        where TState : struct, INumberState => (budget, _) => new NumberReducer<TState>(slot, empty, budget);

    private static SearchException BadArguments(string function, string expected) => new($"ERR Bad arguments for {function}: expected {expected}");
}
