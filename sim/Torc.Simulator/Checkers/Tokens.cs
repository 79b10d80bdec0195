using System.Globalization;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Creates and parses the values that clients write. Each is a token of the form <c>id:padding;</c>, which identifies
/// the writing operation. Appends build a sequence of tokens, so every read shows exactly which writes it saw.
/// </summary>
public static class Tokens
{
    private const int ShortLength = 80;
    private const long CounterSpacing = 10_000;

    public static string Make(long operationId, int paddingLength) =>
        $"{operationId.ToString(CultureInfo.InvariantCulture)}:{new string('x', paddingLength)};";

    /// <summary>
    /// Returns an initial value for a counter. These values are far apart, so that a counter still identifies the write
    /// after it has been incremented.
    /// </summary>
    public static string MakeNumber(long operationId) => (operationId * CounterSpacing).ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Splits a value into tokens and their operation IDs. Returns false if the value is not a sequence of tokens.
    /// </summary>
    public static bool TryParse(string value, List<(long OperationId, string Token)> into)
    {
        into.Clear();
        for (int start = 0; start < value.Length;)
        {
            int end = value.IndexOf(';', start);
            if (end < 0)
                return false;
            string token = value[start..(end + 1)];
            int colon = token.IndexOf(':');
            if (colon <= 0 || !long.TryParse(token.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out long id))
                return false;
            into.Add((id, token));
            start = end + 1;
        }
        return into.Count > 0;
    }

    internal static string Shorten(string? value) => value switch
    {
        null => "(nil)",
        { Length: > ShortLength } => string.Concat(value.AsSpan(0, ShortLength), "..."),
        _ => value,
    };
}
