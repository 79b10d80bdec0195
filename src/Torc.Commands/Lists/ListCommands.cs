using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Lists;

/// <summary>
/// Commands that read list elements or change them in place. Pushes and pops are in <see cref="QueueCommands"/>.
/// </summary>
internal static class ListCommands
{
    public static readonly CollectionFamily Family = new("list", "list") { ServesAsJobQueue = true };

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Read("llen", 2, "1.0.0", "key", OnLength, "Counts a list's elements.", isFast: true, keyFlags: "RO"),
        Family.Read("lindex", 3, "1.0.0", "key index", OnIndex,
            "Reads the list element at an index, where 0 is the head and -1 is the tail.",
            check: static (request, reply) => ArgumentText.AreIntegers(request, 2, 2, reply)),
        Family.Read("lrange", 4, "1.0.0", "key start stop", OnRange,
            "Reads the list elements from start to stop, inclusive.",
            check: static (request, reply) => ArgumentText.AreIntegers(request, 2, 3, reply)),
        Family.Update("lset", 4, "1.0.0", "key index element", OnSet, "RW update",
            "Replaces the list element at an index.",
            isFast: false, check: static (request, reply) => ArgumentText.AreIntegers(request, 2, 2, reply)),
        Family.Update("linsert", 5, "2.2.0", "key <BEFORE | AFTER> pivot element", OnInsert, "RW insert",
            "Adds an element next to the first occurrence of the pivot, either before or after it.",
            isFast: false, check: CheckInsert),
        Family.Update("lrem", 4, "1.0.0", "key count element", OnRemove, "RW delete",
            "Removes up to count occurrences of an element, starting at the head, or at the tail if count is negative. "
                + "A count of 0 removes all occurrences.",
            isFast: false, usesMemory: false, check: static (request, reply) => ArgumentText.AreIntegers(request, 2, 2, reply)),
        Family.Update("ltrim", 4, "1.0.0", "key start stop", OnTrim, "RW delete",
            "Keeps only the list elements from start to stop, inclusive.",
            isFast: false, usesMemory: false, check: static (request, reply) => ArgumentText.AreIntegers(request, 2, 3, reply)),
    ];

    private static void OnLength(in ReadContext context)
    {
        if (context.TryElements(RowKind.List, out ElementReader elements))
            context.Reply.Integer(elements.Remaining);
    }

    private static void OnIndex(in ReadContext context)
    {
        if (!context.TryElements(RowKind.List, out ElementReader elements))
            return;
        long index = ArgumentText.Integer(context.Arguments[2]);
        index += index < 0 ? elements.Remaining : 0;
        if (index >= 0 && index < elements.Remaining && elements.Skip((int)index) && elements.MoveNext())
            context.Reply.Bulk(elements.Name);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static void OnRange(in ReadContext context)
    {
        if (!context.TryElements(RowKind.List, out ElementReader elements))
            return;
        var range = IndexRange.Of(context.Arguments, 2, elements.Remaining);
        if (context.TryStreamRange(ElementShape.Names, range.Start, range.Count))
            return;
        context.Reply.ArrayHeader(range.Count);
        elements.Skip(range.Start);
        for (int i = 0; i < range.Count && elements.MoveNext(); i++)
            context.Reply.Bulk(elements.Name);
    }

    private static void OnSet(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.List, out ElementTable elements))
            return;
        long index = ArgumentText.Integer(context.Arguments[2]);
        index += index < 0 ? elements.Count : 0;
        bool isInRange = index >= 0 && index < elements.Count;
        if (isInRange)
            elements.SetName(elements.SlotOfRank((int)index), context.Arguments[3]);
        context.StoreIf(isInRange, RowKind.List, ref elements);
        if (isInRange)
            context.Reply.Ok();
        else
            context.Reply.Error(context.IsLive ? "ERR index out of range"u8 : CommandErrors.NoSuchKey);
    }

    private static bool CheckInsert(Request request, ByteWriter reply)
    {
        bool isValid = request.Arguments[2].Is("BEFORE"u8) || request.Arguments[2].Is("AFTER"u8);
        if (!isValid)
            reply.Error(CommandErrors.Syntax);
        return isValid;
    }

    private static void OnInsert(ref WriteContext context)
    {
        if (!TryCount(context, out int count))
            return;
        if (Find(context, new ListQuery(IsFromEnd: false, Wanted: 1)) is not [ListMatches pivot])
        {
            context.Reply.Integer(context.IsLive ? -1 : 0);
            return;
        }
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        long offset = pivot.Offset + (context.Arguments[2].Is("AFTER"u8) ? pivot.Bytes : 0);
        ElementWriter.WriteBytes(patch.Splice(offset, removed: 0), context.Arguments[4]);
        ElementWriter.WriteHeader(patch.Header(), count + 1);
        context.Patch(RowKind.List, context.Row.ExpiryMs, bytes.Written);
        context.Reply.Integer(count + 1);
    }

    /// <summary>Counts the elements of a list that may be changed, or writes an error and returns false.</summary>
    private static bool TryCount(scoped in WriteContext context, out int count)
    {
        bool isList = context.TryGetLargeRow(RowKind.List, out _)
            || context.TryElements(RowKind.List, out ReadOnlySpan<byte> _);
        count = isList && context.IsLive ? new ElementReader(context.Row, 0).Remaining : 0;
        return isList;
    }

    /// <summary>Finds the elements that equal argument 3: LINSERT's pivot or LREM's element.</summary>
    private static List<ListMatches> Find(scoped in WriteContext context, in ListQuery query) =>
        context.IsLive ? ListSearch.Find(context.Row, context.Arguments[3], query) : [];

    private static void OnRemove(ref WriteContext context)
    {
        if (!TryCount(context, out int count))
            return;
        long asked = Math.Clamp(ArgumentText.Integer(context.Arguments[2]), -int.MaxValue, int.MaxValue);
        List<ListMatches> found = Find(context, new ListQuery(asked < 0, asked == 0 ? count : (int)Math.Abs(asked)));
        if (asked < 0)
            found.Reverse();
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        int removed = 0;
        foreach (ListMatches matches in found)
        {
            patch.Splice(matches.Offset, matches.Bytes);
            removed += matches.Count;
        }
        ElementWriter.WriteHeader(patch.Header(), count - removed);
        if (removed > 0 && removed == count)
            context.Delete();
        else if (removed > 0)
            context.Patch(RowKind.List, context.Row.ExpiryMs, bytes.Written);
        context.Reply.Integer(removed);
    }

    private static void OnTrim(ref WriteContext context)
    {
        if (context.TryGetLargeRow(RowKind.List, out LargeRow? large))
        {
            var kept = IndexRange.Of(context.Arguments, 2, large.Count);
            if (kept.Count == 0)
                context.Delete();
            else if (kept.Count < large.Count)
                context.RetainRange(large, kept.Start, kept.Count);
            context.Reply.Ok();
            return;
        }
        if (!context.TryElements(RowKind.List, out ReadOnlySpan<byte> packed))
            return;
        var elements = new ElementReader(RowKind.List, packed, 0);
        int count = elements.Remaining;
        var range = IndexRange.Of(context.Arguments, 2, count);
        elements.Skip(range.Start);
        int start = elements.NextOffset;
        elements.Skip(range.Count);
        if (range.Count == 0 && context.IsLive)
        {
            context.Delete();
        }
        else if (range.Count < count)
        {
            ByteWriter to = context.UpdateValue(RowKind.List);
            ElementWriter.WriteHeader(to, range.Count);
            to.Write(packed[start..elements.NextOffset]);
        }
        context.Reply.Ok();
    }
}
