using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Rewrites a blocking command for the single key at the given argument index. The result runs when that key has data.
/// </summary>
internal delegate void SingleKeyRewriter(CommandBuffer arguments, int key, CommandBuffer narrowed);

/// <summary>
/// Rewrites a command for later retries by resolving arguments that refer to the current state, such as the <c>$</c> ID
/// of XREAD.
/// </summary>
internal delegate void RetryRewriter(CommandBuffer arguments, Transaction transaction, byte keyspace, CommandBuffer later);

/// <summary>
/// Describes how a blocking command, such as BLPOP, waits for its keys. <see cref="BlockingPlan"/> runs the command.
/// </summary>
/// <param name="Kind">The type of value that the command waits for.</param>
/// <param name="Keys">The positions of the keys to wait for.</param>
/// <param name="TimeoutMs">
/// Reads the timeout from the arguments. 0 means no limit, and a negative value means that the call does not block.
/// </param>
/// <param name="RewriteForKey">Rewrites the command for the one key that has data.</param>
internal sealed record Blocking(
    RowKind Kind, KeyPositions Keys, Func<CommandBuffer, double> TimeoutMs, SingleKeyRewriter RewriteForKey)
{
    /// <summary>Whether only calls with a certain option wait, as XREAD does with BLOCK.</summary>
    public bool BlocksOnlyWithOption { get; init; }

    /// <summary>
    /// Resolves state-dependent arguments before the command waits, or is null if the command is retried unchanged.
    /// </summary>
    public RetryRewriter? PinArguments { get; init; }

    /// <summary>
    /// Whether deleting a key ends the wait with an error, as for XREADGROUP. The deletion is noticed within two
    /// seconds.
    /// </summary>
    public bool EndsOnKeyDeletion { get; init; }

    /// <summary>The interval at which a call runs again although its keys are unchanged; null for never.</summary>
    public Func<CommandBuffer, int?>? RetryMs { get; init; }

    /// <summary>
    /// The largest timeout that fits into 64-bit milliseconds. Redis accepts larger values, and then effectively waits
    /// forever.
    /// </summary>
    private const double SecondsMax = long.MaxValue / 1000;

    /// <summary>Returns a copy of a command's spec with this blocking behavior.</summary>
    public CommandSpec ApplyTo(CommandSpec spec, CommandFlags flags = CommandFlags.None) => spec with
    {
        Blocking = this,
        Flags = spec.Flags | CommandFlags.Blocking | flags,
        Categories =
        [
            .. spec.Categories.Select(name => name == "slow" && (flags & CommandFlags.Fast) != 0 ? "fast" : name),
            "blocking"
        ],
    };

    /// <summary>
    /// Validates a timeout in fractional seconds, as BLPOP takes it. If it is invalid, writes the error and returns
    /// false.
    /// </summary>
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

    public static double ParseSecondsAsMs(ReadOnlySpan<byte> text)
    {
        bool isNumber = ArgumentText.TryAnyDouble(text, out double seconds);
        Check.That(isNumber);
        return Math.Ceiling(seconds * 1000);
    }
}
