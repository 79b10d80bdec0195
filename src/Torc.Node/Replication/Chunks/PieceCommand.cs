using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Chunks;

/// <summary>Nodes send these numbers to each other.</summary>
internal enum PieceAction : byte
{
    Read = 0,

    /// <summary>Like <see cref="Read"/>, but the piece is the start of the reply again.</summary>
    Restart = 1,

    KeepAlive = 2,
    Close = 3,
}

/// <summary>Nodes send these numbers to each other.</summary>
internal enum PieceStatus : byte
{
    More = 0,
    Last = 1,

    /// <summary>The reply has no piece. A reader asks for the same piece again.</summary>
    Pending = 2,

    /// <summary>The cursor no longer exists, or cannot read its snapshot.</summary>
    Lost = 3,
}

/// <summary>
/// The internal command <c>torc.piece key head</c>, from cluster level 10, which goes to the node that has a
/// <see cref="ReplyCursor"/>. Pieces are numbered from 1, and asking for the latest one again is harmless.
/// <code>
/// head    node u16 | cursor u64 | piece u32 | action u8
/// reply   a string: status u8 | piece
/// </code>
/// </summary>
internal readonly record struct PieceCommand(ushort Node, ulong Cursor, uint Number, PieceAction Action)
{
    public const string Name = "torc.piece";

    private const int HeadAt = 2, HeadBytes = sizeof(ushort) + sizeof(ulong) + sizeof(uint) + 1;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = 3,
        Kind = CommandKind.Chunk,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
        Keys = KeyPositions.One,
        Summary = "Returns the next piece of a streamed reply.",
    };

    public static bool Is(Request request) => ReferenceEquals(request.Spec.Name, Name)
        && request.Arguments.Count == HeadAt + 1 && request.Arguments[HeadAt].Length == HeadBytes;

    public static PieceCommand Of(Request request)
    {
        var head = new ByteReader(request.Arguments[HeadAt]);
        return new PieceCommand(head.ReadUInt16(), head.ReadUInt64(), head.ReadUInt32(), (PieceAction)head.ReadByte());
    }

    /// <summary>The reply need not wait for the log, because the cursor's handle has done so.</summary>
    public static void Answer(
        ShardForChunks shard, Request request, PieceStatus status, ReadOnlySpan<byte> piece = default)
    {
        Span<byte> reply = shard.Replies.Begin(request).ReserveBulk(1 + piece.Length);
        reply[0] = (byte)status;
        piece.CopyTo(reply[1..]);
        shard.Replies.End(request, isReady: true);
    }

    public void AddTo(CommandBuffer arguments, ReadOnlySpan<byte> key)
    {
        using var head = new ByteWriter(HeadBytes);
        head.WriteUInt16(Node);
        head.WriteUInt64(Cursor);
        head.WriteUInt32(Number);
        head.WriteByte((byte)Action);
        arguments.Add(key);
        arguments.Add(head.Written);
    }
}
