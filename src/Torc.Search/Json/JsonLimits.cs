namespace Torc.Search.Json;

/// <summary>
/// Aborts a JSON command without changing any data, however deep its recursion is. The message is the error reply.
/// </summary>
public sealed class JsonRefusalException(string reply) : Exception(reply)
{
    /// <summary>Whether the cause is a limit that Redis does not have, which fails a whole transaction.</summary>
    public bool IsLimit { get; private init; }

    public static JsonRefusalException Limit(string reply) => new(reply) { IsLimit = true };
}

/// <summary>The amount of JSON that one command may produce.</summary>
/// <param name="BytesMax">The limit.</param>
/// <param name="IsPerCommand">Whether further commands can make the document larger.</param>
public readonly record struct WriteLimit(long BytesMax, bool IsPerCommand = false)
{
    public static WriteLimit OfText => new(JsonLimits.TextBytesMax);

    private JsonRefusalException Refusal => JsonRefusalException.Limit(IsPerCommand
        ? $"ERR the change is over the limit of {BytesMax} bytes for one command: write the document in smaller "
            + "parts, or raise segment-bytes"
        : $"ERR the document would be over the limit of {BytesMax} bytes: spread it over several keys");

    public void Check(long bytes)
    {
        if (bytes > BytesMax)
            throw Refusal;
    }
}

/// <summary>
/// The work budget of one JSON command. A command runs on an event loop without yielding, and a path such as
/// <c>$..*..*..*</c> could otherwise take arbitrarily long. One step is a visit to one value or a few of its bytes, and
/// takes about 10 ns.
/// </summary>
public sealed class JsonLimits(int stepsMax = JsonLimits.StepsMax)
{
    public const int DepthMax = 128, ReplyBytesMax = 64 << 20;

    /// <summary>The size limit of a document that is stored as one text.</summary>
    public const int UnfragmentedBytesMax = 8 << 20;

    /// <summary>The size limit of a document's text in memory, as in an import or an export.</summary>
    public const int TextBytesMax = 512 << 20;

    /// <summary>
    /// The nesting limit when indexes and SQL read JSON. It covers every document that a command can store, plus a
    /// margin.
    /// </summary>
    public const int ReadDepthMax = DepthMax + 2;

    public const int StepsMax = 4_000_000, StepsPerValue = 4;

    private const int BytesPerStep = 32;

    private long _steps = stepsMax;
    private int _values;

    public long Spent => stepsMax + ((long)_values * StepsPerValue) - _steps;

    public static JsonRefusalException TooDeep => new($"ERR recursion limit exceeded: arrays and objects may be nested {DepthMax} deep");

    public static JsonRefusalException ReplyTooLong => JsonRefusalException.Limit(
        $"ERR the reply is over the limit of {ReplyBytesMax} bytes: ask for less of the document");

    public static void CheckReply(int bytes)
    {
        if (bytes > ReplyBytesMax)
            throw ReplyTooLong;
    }

    /// <summary>
    /// Raises the budget with the number of values, so that a document of any size can be traversed a few times.
    /// </summary>
    public void RaiseForValueCount(int values)
    {
        _steps += (long)Math.Max(values - _values, 0) * StepsPerValue;
        _values = Math.Max(values, _values);
    }

    public void SpendSteps(int steps = 1)
    {
        _steps -= steps;
        if (_steps < 0)
            throw JsonRefusalException.Limit(
                $"ERR the command is over the limit of {stepsMax} steps and {StepsPerValue} "
                + "for each value of the document: use a narrower path");
    }

    public void SpendStepsOn(ReadOnlySpan<byte> text) => SpendSteps(1 + (text.Length / BytesPerStep));
}
