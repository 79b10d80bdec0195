using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Memcached;

/// <summary>The outcome of an item command. Clients see these numbers.</summary>
internal enum ItemOutcome { Done = 0, NotStored = 1, Exists = 2, NotFound = 3 }

/// <summary>
/// The status flags in an item's reply. Clients see these values, and Stale and Claimed match
/// <see cref="Torc.Core.Rows.ItemMarks"/>. Claimed means that another client is refreshing the item, Won that this
/// client should refresh it, and Used that it has been fetched before.
/// </summary>
[Flags]
internal enum ItemState { None = 0, Stale = 1, Claimed = 2, Won = 4, Used = 8 }

/// <summary>
/// The reply to one of the <see cref="ItemCommands"/>. It is either an integer outcome, or an array of these six
/// integers, optionally followed by the value.
/// </summary>
/// <param name="Flags">The opaque flags that the client stored with the item.</param>
/// <param name="Cas">
/// The CAS token, which may be 0 unless it was requested. It is sent as a signed integer with the same bits.
/// </param>
/// <param name="TtlSeconds">The remaining time to live, or -1 if the item does not expire.</param>
/// <param name="Bytes">The length of the value.</param>
/// <param name="State">The item's status flags.</param>
/// <param name="IdleSeconds">
/// The time since the last read or write. Only the peek command, which does not count as an access, reports it.
/// </param>
internal readonly record struct ItemReply(uint Flags, ulong Cas, long TtlSeconds, int Bytes, ItemState State, long IdleSeconds = 0)
{
    private const int IntegerCount = 6;

    public static long TtlOf(long expiryMs, Instant now) => expiryMs == 0 ? -1 : (now.MsUntil(expiryMs) + 999) / 1000;

    /// <summary>
    /// Writes the reply. If <paramref name="withValue"/> is true, the caller must append the value as a bulk string.
    /// </summary>
    public void Write(ByteWriter to, bool withValue)
    {
        to.ArrayHeader(withValue ? IntegerCount + 1 : IntegerCount);
        to.Integer(Flags);
        to.Integer((long)Cas);
        to.Integer(TtlSeconds);
        to.Integer(Bytes);
        to.Integer((long)State);
        to.Integer(IdleSeconds);
    }

    /// <summary>
    /// Parses a reply that is not an error. The item and the value are empty if the reply omits them.
    /// </summary>
    public static ItemOutcome Read(scoped ref ReplyReader reply, out ItemReply item, out ReadOnlySpan<byte> value)
    {
        item = default;
        value = default;
        if (reply.Rest[0] == ':')
            return (ItemOutcome)reply.Integer();
        bool hasValue = reply.ArrayHeader() > IntegerCount;
        item = new ItemReply((uint)reply.Integer(), (ulong)reply.Integer(), reply.Integer(), (int)reply.Integer(), (ItemState)reply.Integer(), reply.Integer());
        if (hasValue)
            value = reply.Bulk();
        return ItemOutcome.Done;
    }
}
