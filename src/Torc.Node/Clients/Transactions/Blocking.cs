using Torc.Core.Cells;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>Writes the command for one of its keys, by the key's place: what is run when that key has something.</summary>
internal delegate void Narrowing(CommandBuffer arguments, int key, CommandBuffer one);

/// <summary>Writes the command as it is to be run later, when its arguments speak of now: <c>$</c> of XREAD.</summary>
internal delegate void Fixing(CommandBuffer arguments, Transaction unit, byte keyspace, CommandBuffer later);

/// <summary>
/// Describes how a blocking command, such as BLPOP, waits for its keys. <see cref="BlockingPlan"/> runs the command.
/// </summary>
/// <param name="Kind">Of the rows that have something for it.</param>
/// <param name="Keys">That it waits for.</param>
/// <param name="TimeoutMs">Reads the time from the arguments: 0 without end, negative when it does not wait.</param>
/// <param name="Narrow">See there.</param>
internal sealed record Blocking(RowKind Kind, KeyPositions Keys, Func<CommandBuffer, double> TimeoutMs, Narrowing Narrow)
{
    /// <summary>Whether only calls with a certain option wait, as XREAD does with BLOCK.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Null: it is run as it came.</summary>
    public Fixing? Fix { get; init; }

    /// <summary>Whether the wait ends when a key is gone, which then is an error: XREADGROUP. It is noticed within two seconds.</summary>
    public bool EndsWithKey { get; init; }

    /// <summary>The interval at which a call runs again although its keys are unchanged; null for never.</summary>
    public Func<CommandBuffer, int?>? RetryMs { get; init; }

    /// <summary>Redis takes more, and then waits for as long as anybody.</summary>
    private const double SecondsMax = long.MaxValue / 1000;

    /// <summary>The description of a command that waits in this way.</summary>
    public CommandSpec Of(CommandSpec spec, CommandFlags flags = CommandFlags.None) => spec with
    {
        Blocking = this,
        Flags = spec.Flags | CommandFlags.Blocking | flags,
        Categories = [.. spec.Categories.Select(name => name == "slow" && (flags & CommandFlags.Fast) != 0 ? "fast" : name), "blocking"],
    };

    /// <summary>Seconds, with a fraction, as BLPOP takes them.</summary>
    public static bool CheckSeconds(ReadOnlySpan<byte> text, ByteWriter reply)
    {
        if (text is [>= (byte)'0' and <= (byte)'9'])
            return true; // the usual timeouts, without the cost of parsing a double
        bool isNumber = ArgumentText.TryAnyDouble(text, out double seconds) && !double.IsInfinity(seconds);
        if (!isNumber || seconds > SecondsMax)
            reply.Error(isNumber ? "ERR timeout is out of range"u8 : "ERR timeout is not a float or out of range"u8);
        else if (seconds < 0)
            reply.Error("ERR timeout is negative"u8);
        else
            return true;
        return false;
    }

    public static double Seconds(ReadOnlySpan<byte> text)
    {
        bool isNumber = ArgumentText.TryAnyDouble(text, out double seconds);
        Check.That(isNumber);
        return Math.Ceiling(seconds * 1000);
    }
}
