namespace Torc.Search.Json;

/// <summary>Ends a JSON command from any depth of a document or a path. The message is the reply, and nothing is changed.</summary>
public sealed class JsonRefusalException(string reply) : Exception(reply);

/// <summary>
/// The work that one command may do. A command runs in one piece on an event loop, and a path like <c>$..*..*..*</c> asks for any amount.
/// A step is a look at one value, or at some bytes of it: about ten nanoseconds.
/// </summary>
public sealed class JsonLimits(int stepsMax = JsonLimits.StepsMax)
{
    public const int DepthMax = 128, DocumentBytesMax = 8 << 20, ReplyBytesMax = 64 << 20;

    /// <summary>What indexes and SQL read: every document that a command can store, with levels to spare.</summary>
    public const int ReadDepthMax = DepthMax + 2;

    public const int StepsMax = 4_000_000, StepsOfValue = 4;

    private const int BytesOfStep = 32;

    private long _steps = stepsMax;
    private int _values;

    public long Spent => stepsMax + ((long)_values * StepsOfValue) - _steps;

    public static JsonRefusalException TooDeep => new($"ERR recursion limit exceeded: arrays and objects may be nested {DepthMax} deep");

    public static JsonRefusalException TooLong(int bytesMax) => new($"ERR the document would be over the limit of {bytesMax} bytes: spread it over several keys");

    public static void CheckReply(int bytes)
    {
        if (bytes > ReplyBytesMax)
            throw new JsonRefusalException($"ERR the reply is over the limit of {ReplyBytesMax} bytes: ask for less of the document");
    }

    /// <summary>A document of any size may be gone through a few times.</summary>
    public void AllowFor(int values)
    {
        _steps += (long)Math.Max(values - _values, 0) * StepsOfValue;
        _values = Math.Max(values, _values);
    }

    public void Spend(int steps = 1)
    {
        _steps -= steps;
        if (_steps < 0)
            throw new JsonRefusalException($"ERR the command is over the limit of {stepsMax} steps and {StepsOfValue} for each value of the document: use a narrower path");
    }

    public void SpendOn(ReadOnlySpan<byte> text) => Spend(1 + (text.Length / BytesOfStep));
}
