using Torc.Commands.Sketches;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.BloomFilters;

/// <summary>BF.RESERVE, BF.ADD, BF.MADD and BF.INSERT.</summary>
internal static class BloomWrites
{
    private const string FullError = "ERR non scaling filter is full";

    private static readonly string TooLargeError =
        $"ERR a Bloom filter is limited to {BloomLayout.BytesMax >> 20} MB and {BloomLayout.LayersMax} sub-filters; "
        + "spread the items over several keys, or accept a higher error rate";

    public static void OnReserve(ref WriteContext context)
    {
        var arguments = new BloomArguments();
        if (arguments.ParseReserve(context.Arguments) is { } error)
        {
            context.Reply.Error(error);
        }
        else if (context.IsLive)
        {
            context.Reply.Error(context.Row.Kind == RowKind.Bloom ? "ERR item exists"u8 : CommandErrors.WrongType);
        }
        else if (arguments.CreateLayout() is { } layout)
        {
            layout.PackEmptyFilter(context.UpdateValue(RowKind.Bloom));
            context.Reply.Ok();
        }
        else
        {
            context.Reply.LimitError(TooLargeError);
        }
    }

    public static void OnAdd(ref WriteContext context) => Add(ref context, new BloomArguments(), isArray: false);

    public static void OnAddMany(ref WriteContext context) => Add(ref context, new BloomArguments(), isArray: true);

    public static void OnInsert(ref WriteContext context)
    {
        var arguments = new BloomArguments();
        if (arguments.ParseInsert(context.Request) is { } error)
            context.Reply.Error(error);
        else
            Add(ref context, arguments, isArray: true);
    }

    private static void Add(ref WriteContext context, BloomArguments arguments, bool isArray)
    {
        if (!context.IsLive && arguments.MayCreate)
        {
            CreateAndAdd(ref context, arguments, isArray);
        }
        else if (context.HasFilter())
        {
            var row = new BloomRow(context.Row);
            if (TryAddItems(context, row, arguments.ItemsAt, isArray))
                BloomAccess.StoreChanges(ref context, row);
            row.Dispose();
        }
    }

    private static void CreateAndAdd(ref WriteContext context, BloomArguments arguments, bool isArray)
    {
        if (arguments.CreateLayout() is not { } layout)
        {
            context.Reply.LimitError(TooLargeError);
            return;
        }
        using ByteWriter empty = new(), patch = new();
        layout.PackEmptyFilter(empty);
        var row = new BloomRow(empty.Written);
        if (TryAddItems(context, row, arguments.ItemsAt, isArray))
        {
            row.WritePatch(patch);
            ValuePatch.Apply(RowKind.Bloom, empty.Written, patch.Written, context.UpdateValue(RowKind.Bloom));
        }
        row.Dispose();
    }

    /// <summary>
    /// Adds the items and writes the reply, which ends at the first item that does not fit. Returns false if the
    /// command as a whole is refused.
    /// </summary>
    private static bool TryAddItems(scoped in WriteContext context, scoped in BloomRow row, int first, bool isArray)
    {
        using var results = new ByteWriter();
        int at = first;
        BloomAddResult? failure = null;
        for (; failure is null && at < context.Arguments.Count; at++)
        {
            BloomAddResult addition = BloomFilter.Add(row, context.Arguments[at]);
            if (addition is BloomAddResult.Added or BloomAddResult.Present)
                results.Boolean(addition == BloomAddResult.Added, context.Request.Protocol);
            else
                failure = addition;
            if (!context.HasRoomFor(row.Blocks.ChangedBytes))
                return false;
        }
        if (isArray)
            context.Reply.ArrayHeader(at - first);
        context.Reply.Write(results.Written);
        if (failure == BloomAddResult.Full)
            context.Reply.Error(FullError);
        else if (failure is not null)
            context.Reply.LimitError(TooLargeError);
        return true;
    }
}
