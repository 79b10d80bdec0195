using System.Buffers.Binary;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>
/// The internal command <c>torc.round key digest</c>, a conditional read by a node that caches the row of a hot key.
/// The digest is a u64 hash of the cached row. The reply is null if the row is too large, and otherwise one of these
/// strings:
/// </summary>
/// <remarks>
/// <code>
/// | wall clock ms i64 |                       the cached row is current
/// | wall clock ms i64 | version 16 | row |    this row replaces it
/// </code>
/// </remarks>
public static class HotKeyReadCommand
{
    public const string Name = "torc.round";

    private const int RowBytesMax = 256 * 1024;
    private const int VersionBytes = 16;

    internal static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = 3,
        Kind = CommandKind.Read,
        OnRead = OnRead,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
        Keys = KeyPositions.One,
        Summary = "Returns a row, unless the requester has it cached.",
    };

    internal static void Write(Request to, ReadOnlySpan<byte> key, ulong digest)
    {
        Span<byte> digestBytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(digestBytes, digest);
        to.Arguments.Add(to.Spec.NameBytes);
        to.Arguments.Add(key);
        to.Arguments.Add(digestBytes);
    }

    /// <summary>Decodes a successful reply. Returns false if the row was too large to send.</summary>
    public static bool TryRead(ReadOnlySpan<byte> reply, out long wallMs, out bool hasChanged, out RowView newRow)
    {
        var from = new ByteReader(ReplyReader.IsNull(reply) ? default : ReplyReader.BulkOf(reply));
        wallMs = from.ReadInt64();
        hasChanged = from.Remaining > 0;
        newRow = default;
        return !from.Failed
            && (!hasChanged || (RowView.TryDecode(from.ReadVersion(), from.TakeRest(), out newRow) && !from.Failed));
    }

    private static void OnRead(in ReadContext context)
    {
        RowView row = context.Row;
        if (row.Large is not null || row.Length > RowBytesMax)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        bool hasChanged = row.Digest != new ByteReader(context.Arguments[2]).ReadUInt64();
        Span<byte> answer = context.Reply.ReserveBulk(sizeof(long) + (hasChanged ? VersionBytes + row.Length : 0));
        BinaryPrimitives.WriteInt64LittleEndian(answer, context.Now.EarliestMs);
        if (!hasChanged)
            return;
        BinaryPrimitives.WriteUInt64LittleEndian(answer[sizeof(long)..], row.MaxVersion.Stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(answer[(2 * sizeof(long))..], row.MaxVersion.ActorValue);
        row.Encoded.CopyTo(answer[(sizeof(long) + VersionBytes)..]);
    }
}
