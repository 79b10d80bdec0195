using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>The commands that set and delete elements, or move the insert position.</summary>
internal static class ArrayWrites
{
    public static void OnSet(ref WriteContext context)
    {
        int count = context.Arguments.Count - 3;
        if (!ArrayAccess.TryIndex(context.Arguments[2], context.Reply, out ulong index)
            || !(HasRoom(index, count) || ArrayAccess.Fail(context.Reply, "ERR array index overflow"u8))
            || !context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        using var patch = new ArrayPatch(row.Count);
        patch.Set(row, index, context.Arguments, firstArgument: 3, count);
        patch.Store(ref context);
        context.Reply.Integer(patch.Gained);
    }

    public static void OnSetMany(ref WriteContext context)
    {
        if (ParsePairs(context, stride: 2) is not { } indexes || !context.HasArrayOrNothing())
            return;
        (ulong Index, int ValueAt)[] changes = [.. indexes.Select(static (index, pair) => (index, 3 + (2 * pair)))];
        Array.Sort(changes);
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        using var patch = new ArrayPatch(row.Count);
        for (int at = 0; at < changes.Length; at++)
        {
            if (at + 1 == changes.Length || changes[at + 1].Index != changes[at].Index)
                patch.Set(row, changes[at].Index, context.Arguments, changes[at].ValueAt, count: 1);
        }
        patch.Store(ref context);
        context.Reply.Integer(patch.Gained);
    }

    public static void OnInsert(ref WriteContext context)
    {
        if (!context.HasArrayOrNothing())
            return;
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        (ulong index, int count) = (row.Next, context.Arguments.Count - 2);
        if (!HasRoom(index, count))
        {
            context.Reply.Error("ERR insert index overflow"u8);
            return;
        }
        using var patch = new ArrayPatch(row.Count);
        patch.SetNext(index + (ulong)count);
        patch.Set(row, index, context.Arguments, firstArgument: 2, count);
        patch.Store(ref context);
        context.Reply.Unsigned(index + (ulong)(count - 1), context.Request.Protocol);
    }

    public static void OnSeek(ref WriteContext context)
    {
        if (!ArrayAccess.TryUnsigned(context.Arguments[2], out ulong next))
        {
            context.Reply.Error(ArrayAccess.InvalidIndexError);
        }
        else if (!context.IsLive)
        {
            context.Reply.Integer(0);
        }
        else if (context.HasArrayOrNothing())
        {
            using var row = ArrayRow.Of(context.Row, isLive: true);
            using var patch = new ArrayPatch(row.Count);
            patch.SetNext(next);
            patch.Store(ref context);
            context.Reply.Integer(1);
        }
    }

    public static void OnDelete(ref WriteContext context)
    {
        if (ArrayAccess.ParseIndexes(context.Arguments, context.Reply) is { } indexes)
            Delete(ref context, Array.ConvertAll(indexes, static index => (index, index)));
    }

    public static void OnDeleteRanges(ref WriteContext context)
    {
        if (ParsePairs(context, stride: 1) is { } bounds)
            Delete(ref context, [.. bounds.Chunk(2).Select(static pair => (pair.Min(), pair.Max()))]);
    }

    private static bool HasRoom(ulong index, int count) => index <= ArrayElement.IndexMax - (ulong)(count - 1);

    private static ulong[]? ParsePairs(scoped in WriteContext context, int stride) =>
        ArrayAccess.CheckArgumentCount(context.Request, context.Arguments.Count % 2 == 0, context.Reply)
            ? ArrayAccess.ParseIndexes(context.Arguments, context.Reply, stride)
            : null;

    /// <summary>Deletes ranges, which may overlap. It reads only the elements at their ends.</summary>
    private static void Delete(ref WriteContext context, (ulong Low, ulong High)[] ranges)
    {
        if (!context.HasArrayOrNothing())
            return;
        Array.Sort(ranges);
        using var row = ArrayRow.Of(context.Row, context.IsLive);
        using var patch = new ArrayPatch(row.Count);
        ulong deletedEnd = 0;
        foreach ((ulong low, ulong high) in ranges)
        {
            if (high >= deletedEnd && row.RangeOf(Math.Max(low, deletedEnd), high) is { Count: > 0 } range)
                patch.Replace(row, range, addedCount: 0);
            deletedEnd = Math.Max(deletedEnd, high + 1);
        }
        if (patch.Gained < 0)
            patch.Store(ref context);
        context.Reply.Integer(-patch.Gained);
    }
}
