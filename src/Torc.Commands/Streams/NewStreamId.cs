using Torc.Core.Rows.Streams;

namespace Torc.Commands.Streams;

/// <summary>
/// The ID argument of XADD: a full ID, only the milliseconds (<c>ms-*</c>), or fully automatic (<c>*</c>).
/// </summary>
/// <remarks>
/// A generated ID depends only on the stream, the arguments and the current time. It always exceeds the stream's last
/// ID, so IDs increase even if the node that added the previous entry had a fast clock.
/// </remarks>
internal readonly record struct NewStreamId(StreamId? Given, bool HasSequence)
{
    public static bool TryParse(ReadOnlySpan<byte> text, out NewStreamId id)
    {
        id = default;
        if (text.SequenceEqual("*"u8))
            return true;
        bool hasSequence = !text.EndsWith("-*"u8);
        bool isValid = StreamIdText.TryParse(hasSequence ? text : text[..^2], 0, out StreamId given) && (hasSequence || !text[..^2].Contains((byte)'-'));
        id = new NewStreamId(given, hasSequence);
        return isValid;
    }

    /// <summary>Returns the new entry's ID, or null if the requested ID does not exceed the last one.</summary>
    public StreamId? ResolveAfter(StreamId last, long nowMs)
    {
        StreamId wanted = Given ?? new StreamId((ulong)nowMs, 0);
        bool takesNext = Given is null ? wanted.Ms <= last.Ms : !HasSequence && wanted.Ms == last.Ms;
        if (takesNext)
            wanted = Given is not null && last.Sequence == ulong.MaxValue ? default : last.Next;
        return wanted > last ? wanted : null;
    }
}
