using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The condition that a client blocked in a command such as BLPOP waits for: a row of a given type, whose version
/// differs from the one that the client has seen. It is part of the request that reserves the key
/// (<see cref="HoldOperation"/>).
/// </summary>
/// <param name="Kind">The awaited type, or None if the client does not block.</param>
/// <param name="Seen">
/// The version of the row in which the client found nothing to return, or None if the key did not exist.
/// </param>
/// <param name="SinceMs">
/// When the wait began, in Unix milliseconds, so that any coordinator serves clients in order.
/// </param>
/// <param name="TimeoutMs">The longest time to wait.</param>
/// <param name="EndsOnKeyDeletion">The wait also ends if the key is deleted or changes its type.</param>
internal readonly record struct AwaitedRow(RowKind Kind, Version Seen, long SinceMs, int TimeoutMs, bool EndsOnKeyDeletion)
{
    /// <summary>
    /// The length of one wait at a coordinator, after which the client's node renews it. It is shorter than the timeout
    /// after which a forwarded request counts as lost.
    /// </summary>
    public const int TimeoutMsMax = 1_500;

    private const int FirstIndex = 3, ArgumentCount = 6;

    public static AwaitedRow Of(CommandBuffer arguments) => arguments.Count < FirstIndex + ArgumentCount
        ? default
        : new AwaitedRow(
            (RowKind)NumberArgument.At(arguments, FirstIndex),
            new Version(NumberArgument.At(arguments, FirstIndex + 1), NumberArgument.At(arguments, FirstIndex + 2)),
            (long)NumberArgument.At(arguments, FirstIndex + 3),
            (int)NumberArgument.At(arguments, FirstIndex + 4),
            NumberArgument.At(arguments, FirstIndex + 5) != 0);

    /// <summary>Whether the client removes the data that it waits for, so that the order of clients matters.</summary>
    public bool TakesData => Kind is not (RowKind.None or RowKind.Stream);

    public void AddTo(CommandBuffer arguments)
    {
        NumberArgument.Add(arguments, (ulong)Kind);
        NumberArgument.Add(arguments, Seen.Stamp);
        NumberArgument.Add(arguments, Seen.ActorValue);
        NumberArgument.Add(arguments, (ulong)SinceMs);
        NumberArgument.Add(arguments, (ulong)TimeoutMs);
        NumberArgument.Add(arguments, EndsOnKeyDeletion ? 1UL : 0);
    }

    public bool IsMetBy(in RowView row, bool isLive) =>
        Kind == RowKind.None || (isLive && row.Kind == Kind ? row.MaxVersion != Seen : EndsOnKeyDeletion);
}
