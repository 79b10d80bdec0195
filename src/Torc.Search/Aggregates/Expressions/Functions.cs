using Torc.Protocols.Resp;
using Torc.Search.Indexing;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// The implementation of an expression function. It is never called with a missing value as an argument.
/// </summary>
internal delegate Value FunctionBody(ReadOnlySpan<Value> arguments, Budget budget);

/// <param name="StringArguments">The number of leading arguments that must be strings.</param>
internal sealed record Function(string Name, int ArgumentsMin, int ArgumentsMax, FunctionBody Body, int StringArguments = 0);

/// <summary>The functions of expressions, with RediSearch's names and results. Times are seconds since 1970, in UTC.</summary>
internal static class Functions
{
    private static readonly Function[] All =
    [
        NumberFunction("abs", Math.Abs), NumberFunction("ceil", Math.Ceiling), NumberFunction("exp", Math.Exp), NumberFunction("floor", Math.Floor),
        NumberFunction("log", Math.Log), NumberFunction("log2", Math.Log2), NumberFunction("sqrt", Math.Sqrt),

        // These two control how their arguments are evaluated, so the parser creates special nodes and never calls
        // these bodies.
        new("case", 3, 3, (_, _) => Value.Missing),
        new("exists", 1, 1, (_, _) => Value.Missing),

        new("contains", 2, 2, TextFunctions.Contains, StringArguments: 2),
        new("format", 1, 256, TextFunctions.Format, StringArguments: 1),
        new("lower", 1, 1, (arguments, _) => TextFunctions.ChangeCase(arguments[0], toUpper: false)),
        new("split", 1, 3, TextFunctions.Split, StringArguments: 3),
        new("startswith", 2, 2, (arguments, _) => Value.Of(arguments[0].Text.StartsWith(arguments[1].Text)), StringArguments: 2),
        new("strlen", 1, 1, (arguments, _) => Value.Of(arguments[0].Text.Length), StringArguments: 1),
        new("substr", 3, 3, TextFunctions.Substring, StringArguments: 1),
        new("to_number", 1, 1, (arguments, budget) =>
            arguments[0].TryCoerceToNumber(out double number)
                ? Value.Of(number)
                : budget.Fail($"to_number: cannot convert string '{arguments[0]}'")),
        new("to_str", 1, 1, (arguments, _) => arguments[0].IsText ? arguments[0] : Value.Of(arguments[0].AsText().ToArray())),
        new("upper", 1, 1, (arguments, _) => TextFunctions.ChangeCase(arguments[0], toUpper: true)),

        TimeFunction("day", time => TimeText.SecondsOf(time.Date)),
        TimeFunction("dayofmonth", time => time.Day),
        TimeFunction("dayofweek", time => (int)time.DayOfWeek),
        TimeFunction("dayofyear", time => time.DayOfYear - 1),
        TimeFunction("hour", time => TimeText.SecondsOf(time) / 3600 * 3600),
        TimeFunction("minute", time => TimeText.SecondsOf(time) / 60 * 60),
        TimeFunction("month", time => TimeText.SecondsOf(time.Date.AddDays(1 - time.Day))),
        TimeFunction("monthofyear", time => time.Month - 1),
        new("parsetime", 2, 2, (arguments, budget) => TimeReader.Parse(arguments[0].Text, arguments[1].Text, budget), StringArguments: 2),
        new("timefmt", 1, 2, TimeText.Format),
        TimeFunction("year", time => time.Year),

        new("geodistance", 2, 4, GeoDistance),
    ];

    public static string Names => string.Join(' ', All.Select(function => function.Name));

    public static Function? Find(string name) => Array.Find(All, function => function.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static Function NumberFunction(string name, Func<double, double> body) =>
        new(name, 1, 1, (arguments, _) =>
            Value.Of(arguments[0].TryCoerceToNumber(out double number) ? body(number) : double.NaN));

    private static Function TimeFunction(string name, Func<DateTime, long> body) =>
        new(name, 1, 1, (arguments, _) =>
            arguments[0].TryCoerceToNumber(out double seconds) && seconds >= 0
            && TimeText.TryTime(arguments[0], out DateTime time) ? Value.Of(body(time)) : Value.Null);

    /// <summary>
    /// Returns the distance between two points in meters, rounded to centimeters. Each point is <c>"lon,lat"</c> or two
    /// numbers.
    /// </summary>
    private static Value GeoDistance(ReadOnlySpan<Value> arguments, Budget budget)
    {
        if (!TryTakePoint(ref arguments, out double longitude, out double latitude)
            || !TryTakePoint(ref arguments, out double toLongitude, out double toLatitude) || !arguments.IsEmpty)
            return Value.Of(double.NaN);
        return Value.Of(Math.Round(Earth.DistanceMeters(longitude, latitude, toLongitude, toLatitude) * 100, MidpointRounding.AwayFromZero) / 100);
    }

    private static bool TryTakePoint(ref ReadOnlySpan<Value> arguments, out double longitude, out double latitude)
    {
        longitude = latitude = 0;
        if (arguments.IsEmpty)
            return false;
        if (arguments[0].TryNumber(out longitude))
        {
            bool isPair = arguments.Length > 1 && arguments[1].TryNumber(out latitude);
            arguments = arguments[(isPair ? 2 : 1)..];
            return isPair;
        }
        ReadOnlySpan<byte> text = arguments[0].Text.Trim((byte)' ');
        arguments = arguments[1..];
        int gap = text.IndexOfAny(", "u8);
        return gap > 0 && RespDouble.TryParse(text[..gap], out longitude) && RespDouble.TryParse(text[gap..].TrimStart(", "u8), out latitude);
    }
}
