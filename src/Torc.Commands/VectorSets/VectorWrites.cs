using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.VectorSets;

/// <summary>VADD, VREM and VSETATTR.</summary>
internal static class VectorWrites
{
    private const RowKind Kind = RowKind.VectorSet;

    public static void OnAdd(ref WriteContext context)
    {
        var request = new AddRequest();
        if (request.Parse(context.Arguments) is { } error)
        {
            context.Reply.Error(error);
            return;
        }
        if (!context.IsLive)
        {
            Create(ref context, request);
            return;
        }
        using VectorRow? row = Open(context);
        if (row is null)
            return;
        if (request.MismatchWith(row.Shape) is { } mismatch)
            context.Reply.Error(mismatch);
        else
            Add(ref context, row, request);
    }

    public static void OnRemove(ref WriteContext context)
    {
        using VectorRow? row = Open(context);
        if (row is null)
            return;
        int position = row.Search(context.Arguments[2]);
        context.Reply.Boolean(position >= 0, context.Request.Protocol);
        if (position < 0)
            return;
        if (row.Count == 1)
        {
            context.Delete();
            return;
        }
        int slot = row.NameAt(position).Slot;
        var progress = CommandProgress.Of(context.Row);
        var distances = new NodeDistances(
            row, progress.Resume<Progress>().Distances, new WorkMeter(progress, context.IsInTransaction));
        var edit = new VectorSetEdit(row);
        if (row.Header.Entry == slot)
            edit.Header = edit.Header with { Entry = NextEntry(row, slot) };
        new GraphLinker(row, edit, distances).Disconnect(slot);
        edit.Remove(slot, position);
        Store(ref context, edit);
    }

    public static void OnSetAttributes(ref WriteContext context)
    {
        using VectorRow? row = Open(context);
        if (row is null)
            return;
        bool exists = row.TryFind(context.Arguments[2], out int slot);
        context.Reply.Boolean(exists, context.Request.Protocol);
        if (!exists)
            return;
        var edit = new VectorSetEdit(row);
        edit.Replace(slot, NodePart.Pack(row.Shape, row.Node(slot).Point, context.Arguments[2], context.Arguments[3]));
        Store(ref context, edit);
    }

    /// <summary>
    /// Returns null, and writes the reply, if the key is missing or cannot be changed as a vector set.
    /// </summary>
    private static VectorRow? Open(scoped in WriteContext context)
    {
        if (!context.IsLive)
            context.Reply.Boolean(false, context.Request.Protocol);
        else if (context.Row.Kind != Kind)
            context.Reply.Error(CommandErrors.WrongType);
        else if (context.AllowsEdits || FullValueLimit.Fits(context.Row, context.Reply))
            return new VectorRow(context.Row);
        return null;
    }

    private static void Create(ref WriteContext context, AddRequest request)
    {
        if (request.Shape.IsProjectionTooLarge)
        {
            context.Reply.LimitError("ERR the input dimensions times the dimensions of REDUCE may be at most "
                + $"{Projection.CellsMax}; reduce to fewer dimensions, or leave out REDUCE");
            return;
        }
        ReadOnlySpan<byte> name = context.Arguments[request.NameAt];
        ReadOnlySpan<byte> attributes = request.AttributesAt == 0 ? default : context.Arguments[request.AttributesAt];
        var header = new HeaderPart(request.Shape, Entry: 0, attributes.IsEmpty ? 0 : 1, Insertions: 1);
        ByteWriter value = context.UpdateValue(Kind);
        ElementWriter.WriteHeader(value, 1 + VectorRow.PartsPerElement);
        ElementWriter.WriteBytes(value, header.Pack());
        ElementWriter.WriteBytes(value, LinksPart.Pack(LinksPart.Unlinked(GraphLinker.LevelOf(name))));
        ElementWriter.WriteBytes(value, NodePart.Pack(request.Shape, request.ToPoint(), name, attributes));
        ElementWriter.WriteBytes(value, NamePart.Pack(0, name));
        context.Reply.Boolean(true, context.Request.Protocol);
    }

    private static void Add(ref WriteContext context, VectorRow row, AddRequest request)
    {
        var progress = CommandProgress.Of(context.Row);
        Progress state = progress.Resume<Progress>();
        byte[] point = state.Point ??= request.ToPoint();
        ReadOnlySpan<byte> name = context.Arguments[request.NameAt];
        int position = row.Search(name);
        bool isNew = position < 0;
        int slot = isNew ? row.Count : row.NameAt(position).Slot;
        int topLevel = isNew ? GraphLinker.LevelOf(name) : row.Links(slot).TopLevel;
        ReadOnlySpan<byte> attributes = request.AttributesAt != 0 ? context.Arguments[request.AttributesAt]
            : isNew ? default : row.Node(slot).Attributes;
        byte[] node = NodePart.Pack(row.Shape, point, name, attributes);
        var edit = new VectorSetEdit(row);
        if (isNew)
            edit.Append(node, ~position, topLevel);
        else
            edit.Replace(slot, node);
        if (isNew || !row.Node(slot).Point.SequenceEqual(point))
        {
            var meter = new WorkMeter(progress, context.IsInTransaction);
            int breadth = Math.Max(request.Ef, Math.Min(row.Shape.M, GraphLinker.EffectiveMMax));
            state.Search ??= new GraphSearch(row, point, breadth, topLevel);
            state.Search.Run(row, meter);
            var distances = new NodeDistances(row, state.Distances, meter) { Added = (slot, point) };
            var linker = new GraphLinker(row, edit, distances);
            if (!isNew)
                linker.Disconnect(slot);
            for (int level = 0; level <= topLevel; level++)
                linker.Connect(slot, level, state.Search.FoundOn(level));
            edit.Header = edit.Header with
            {
                Entry = topLevel > row.TopLevel ? slot : row.Header.Entry,
                Insertions = row.Header.Insertions + 1,
            };
        }
        Store(ref context, edit);
        context.Reply.Boolean(isNew, context.Request.Protocol);
    }

    /// <summary>Chooses the successor of the entry node: a neighbor on the highest level that has any.</summary>
    private static int NextEntry(VectorRow row, int entry)
    {
        LinksPart links = row.Links(entry);
        for (int level = links.TopLevel; level >= 0; level--)
        {
            if (links.On(level) is [int neighbor, ..])
                return neighbor;
        }
        return entry == 0 ? 1 : 0;
    }

    private static void Store(ref WriteContext context, VectorSetEdit edit)
    {
        using var patch = new ByteWriter();
        edit.WritePatch(patch);
        context.Patch(Kind, context.Row.ExpiryMs, patch.Written);
    }

    /// <summary>The work that a write keeps between its steps.</summary>
    private sealed class Progress
    {
        public byte[]? Point { get; set; }

        public GraphSearch? Search { get; set; }

        public Dictionary<(int, int), float> Distances { get; } = [];
    }
}
