using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sorting;

/// <summary>
/// The internal command that applies the LIMIT of a SORT at a replica, so that the collection is not copied and may
/// have any size. It takes the arguments of SORT, and returns the selected elements as a list, in ascending order.
/// </summary>
internal static class SortWindowCommand
{
    private const string Name = "torc.sortwindow";

    /// <summary>The memory of a kept element, besides its bytes.</summary>
    private const int ElementOverheadBytes = 48;

    public static CommandSpec Spec =>
        SubsetCommands.Make(Name, -2, OnRead, "Reads the elements that the LIMIT of a SORT selects.");

    /// <summary>A replica cannot sort by the values of other keys.</summary>
    public static bool Applies(PlanContext context, SortOptions options) =>
        options is { Count: >= 0, By: null } && context.Session.View.Map!.Level >= ClusterLevel.SortWindows;

    public static void Ask(PlanContext context) =>
        SubsetCommands.AskWithArguments(context, context.NewRequest(Name), from: 1);

    private static void OnRead(in ReadContext context)
    {
        RowKind kind = context.IsLive && context.Row.Kind is RowKind.Set or RowKind.SortedSet
            ? context.Row.Kind
            : RowKind.List;
        if (!context.TryElements(kind, out ElementReader elements))
            return;
        SortOptions.TryParse(context.Arguments, mayStore: true, out SortOptions options);
        List<byte[]> window = options.KeepsOrder && kind != RowKind.Set
            ? Slice(elements, options)
            : Select(elements, options, CommandProgress.Of(context.Row));
        using var packed = new ByteWriter();
        ElementWriter.WriteHeader(packed, window.Count);
        foreach (byte[] element in window)
            ElementWriter.WriteBytes(packed, element);
        SubsetCommands.Answer(context.Reply, RowKind.List, packed.Written, "lower the LIMIT");
    }

    private static List<byte[]> Slice(ElementReader elements, SortOptions options)
    {
        (int first, int count) = options.Limit(elements.Remaining);
        elements.Skip(options.IsDescending ? elements.Remaining - first - count : first);
        List<byte[]> window = [];
        for (long bytes = 0; window.Count < count && elements.MoveNext();)
        {
            window.Add(elements.Name.ToArray());
            elements.CheckMemory(bytes += elements.Name.Length + ElementOverheadBytes);
        }
        return window;
    }

    /// <summary>
    /// Keeps the elements up to the window's end in a heap, whose root is the last of them. An element that is not a
    /// number is returned alone, so that the SORT fails on it.
    /// </summary>
    private static List<byte[]> Select(ElementReader elements, SortOptions options, CommandProgress progress)
    {
        (int first, int count) = options.Limit(elements.Remaining);
        first = count == 0 ? 0 : first; // an empty window keeps nothing, but SORT still checks the numbers
        int direction = options.IsDescending ? -1 : 1;
        var lastFirst =
            Comparer<(double Number, byte[] Name)>.Create((left, right) => Compare(right.Number, right.Name, left));
        Selection state = progress.Resume<Selection>();
        PriorityQueue<byte[], (double Number, byte[] Name)> kept = state.Kept ??= new(lastFirst);
        elements.Skip(state.Examined);
        while (elements.MoveNext())
        {
            double number = 0;
            if (!options.KeepsOrder && !options.IsAlphabetic && !SortKey.TryNumber(elements.Name, out number))
                return [elements.Name.ToArray()];
            int bytes = elements.Name.Length + ElementOverheadBytes;
            bool isFull = kept.Count == first + count;
            if (!isFull || (kept.TryPeek(out _, out (double, byte[]) last) && Compare(number, elements.Name, last) < 0))
            {
                elements.CheckMemory(state.KeptBytes + (isFull ? 0 : bytes));
                state.KeptBytes += bytes - (isFull ? kept.Dequeue().Length + ElementOverheadBytes : 0);
                byte[] name = elements.Name.ToArray();
                kept.Enqueue(name, (number, name));
            }
            state.Examined++;
            progress.Advance(bytes);
        }
        // The heap stays as it is, because a transaction may run this handler again.
        List<byte[]> window = [.. kept.UnorderedItems.OrderBy(static item => item.Priority, lastFirst).Take(count)
            .Select(static item => item.Element)];
        if (!options.IsDescending)
            window.Reverse();
        return window;

        int Compare(double number, ReadOnlySpan<byte> name, (double Number, byte[] Name) other) =>
            direction * (number == other.Number ? name.SequenceCompareTo(other.Name) : number.CompareTo(other.Number));
    }

    /// <summary>The progress of <see cref="Select"/> between its steps.</summary>
    private sealed class Selection
    {
        public PriorityQueue<byte[], (double Number, byte[] Name)>? Kept { get; set; }

        public long KeptBytes { get; set; }

        public int Examined { get; set; }
    }
}
