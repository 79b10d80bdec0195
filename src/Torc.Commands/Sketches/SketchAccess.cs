using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches;

/// <summary>
/// Helpers with which the commands of probabilistic types check their key and store changes. A failed check writes its
/// error reply.
/// </summary>
internal static class SketchAccess
{
    public static bool Holds(this scoped in ReadContext context, RowKind kind, string missingError) =>
        IsOfKind(context.IsLive ? context.Row.Kind : RowKind.None, kind, missingError, context.Reply);

    /// <summary>If a large value cannot be edited in place, it must also be small enough to rewrite whole.</summary>
    public static bool Holds(this scoped in WriteContext context, RowKind kind, string missingError) =>
        IsOfKind(context.IsLive ? context.Row.Kind : RowKind.None, kind, missingError, context.Reply)
        && (context.AllowsEdits || FullValueLimit.Fits(context.Row, context.Reply));

    public static bool IsOfKind(RowKind actual, RowKind kind, string missingError, ByteWriter reply)
    {
        if (actual == RowKind.None)
            reply.Error(missingError);
        else if (actual != kind)
            reply.Error(CommandErrors.WrongType);
        return actual == kind;
    }

    /// <summary>Checks that the changes so far fit in one write.</summary>
    public static bool HasRoomFor(this scoped in WriteContext context, long changedBytes)
    {
        if (changedBytes <= context.ValueBytesMax)
            return true;
        context.Reply.LimitError($"{ErrorKinds.ValueTooLarge}: these items change more than "
            + $"{context.ValueBytesMax} bytes of the value; add fewer items in one command");
        return false;
    }

    /// <summary>Stores an empty sketch and replies, or refuses one that exceeds its limits.</summary>
    public static void Create(ref WriteContext context, RowKind kind, SketchHead head, string tooLargeError)
    {
        if (!head.IsValid)
        {
            context.Reply.LimitError(tooLargeError);
            return;
        }
        head.PackEmptyValue(context.UpdateValue(kind));
        context.Reply.Ok();
    }

    /// <summary>Stores a head and the changes of a row. For a missing key, the row must be a new value.</summary>
    public static void Store(ref WriteContext context, RowKind kind, SketchHead head, scoped in BlockRow row)
    {
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        row.SetElement(0, head.Encode());
        row.WriteSplices(ref patch, BlockRow.BlocksFor(head.Bytes));
        ElementWriter.WriteHeader(patch.Header(), head.Elements);
        if (context.IsLive)
            context.Patch(kind, context.Row.ExpiryMs, bytes.Written);
        else
            ValuePatch.Apply(kind, row.Packed, bytes.Written, context.UpdateValue(kind));
    }

    /// <summary>Writes a field of the reply to an INFO command.</summary>
    public static void InfoField(this ByteWriter reply, string label, long value)
    {
        reply.SimpleString(label);
        reply.Integer(value);
    }
}
