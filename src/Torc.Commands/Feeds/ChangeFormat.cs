using Torc.Commands.Json;
using Torc.Commands.Types;
using Torc.Commands.VectorSets;
using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Feeds;

namespace Torc.Commands.Feeds;

/// <summary>Writes the value fields of feed entries, as docs/reference/feed-entries.md describes them.</summary>
internal sealed class ChangeFormat : IChangeFormat
{
    /// <summary>
    /// Diffing two values may use this multiple of the entry size limit, because it collects both old and new elements,
    /// including those that only moved.
    /// </summary>
    private const int DiffSizeFactor = 4;

    public string TypeNameOf(RowKind kind) => DataTypes.NameOf(kind);

    public ChangeValues Describe(in ValueChange change, FeedValues wanted, int bytesMax)
    {
        ChangeValues values = DescribeValues(change, wanted, bytesMax);
        // A command would replace the old value, which another feed may still have room for.
        if (values is { Old: { Length: > 0 } old, Deleted: { } deleted } && old.Length + deleted.Length <= bytesMax
            && (values.New is null || values.New.Length + deleted.Length > bytesMax))
            return values;
        return wanted.HasFlag(FeedValues.New) ? CommandFields.AddTo(values, change, bytesMax) : values;
    }

    private static ChangeValues DescribeValues(in ValueChange change, FeedValues wanted, int bytesMax)
    {
        RowKind kind = change.After.Kind;
        if (change.IsReplacement || kind != change.Before.Kind || IsScalar(kind) || IsOpaque(kind))
        {
            return new ChangeValues(
                wanted.HasFlag(FeedValues.Old) ? FormatFullValue(change.Before, change.BeforeMs, isNew: false, bytesMax) : [],
                Deleted: [],
                wanted.HasFlag(FeedValues.New) ? FormatFullValue(change.After, change.AfterMs, isNew: true, bytesMax) : []);
        }
        if (!change.Before.IsLoaded || !change.After.IsLoaded)
            return ChangeValues.Truncated;
        var difference = new ElementDifference(kind, bytesMax * DiffSizeFactor);
        if (change.After.Large is LargeEdit edit)
            difference.Compare(edit, change.IsExpiry);
        else
            difference.Compare(change.Before.Value, change.BeforeMs, change.After.Value, change.AfterMs);
        return difference.IsTooLarge ? ChangeValues.Truncated : Describe(kind, difference, wanted);
    }

    private static bool IsScalar(RowKind kind) => kind.VisibleKind() is RowKind.String or RowKind.Json;

    private static bool IsOpaque(RowKind kind) => DataTypes.Find(kind) is { IsOpaque: true };

    private static ChangeValues Describe(RowKind kind, ElementDifference difference, FeedValues wanted)
    {
        (List<ChangedElement> old, List<ChangedElement> current) = FeedEntryElements.Of(kind, difference);
        using var deleted = new ByteWriter();
        foreach (ChangedElement element in kind == RowKind.List ? old : RemoveUnchanged(old, current))
            WriteField(deleted, "del:"u8, element.Name, default);
        return new ChangeValues(
            wanted.HasFlag(FeedValues.Old) ? Fields(kind, old, isNew: false, isFullValue: false) : [],
            deleted.Written.ToArray(),
            wanted.HasFlag(FeedValues.New) ? Fields(kind, current, isNew: true, isFullValue: false) : []);
    }

    /// <summary>Removes unchanged elements from both lists, and returns the elements that were deleted.</summary>
    private static List<ChangedElement> RemoveUnchanged(List<ChangedElement> old, List<ChangedElement> current)
    {
        if (old.Count == 0 || current.Count == 0)
            return old;
        var byName = new Dictionary<byte[], ChangedElement>(BytesComparer.Instance);
        current.ForEach(element => byName[element.Name] = element);
        old.RemoveAll(element => byName.TryGetValue(element.Name, out ChangedElement other)
            && other.Value.AsSpan().SequenceEqual(element.Value) && other.ExpiryMs == element.ExpiryMs
            && byName.Remove(element.Name));
        current.RemoveAll(element => !byName.ContainsKey(element.Name));
        return old.FindAll(element => !byName.ContainsKey(element.Name));
    }

    /// <summary>Formats an entire value. Returns null if it is too large or opaque.</summary>
    private static byte[]? FormatFullValue(in RowView row, long wallMs, bool isNew, int bytesMax)
    {
        if (row.Kind == RowKind.None)
            return [];
        if (IsOpaque(row.Kind) || !row.IsLoaded || row.ValueLength > bytesMax)
            return null;
        if (row.Kind == RowKind.JsonFragments)
            return FormatFragments(row, isNew, bytesMax);
        if (IsScalar(row.Kind))
            return FormatScalar(row.Value, isNew);
        var all = new ElementDifference(row.Kind, bytesMax);
        all.Compare(default, 0, row.Value, wallMs);
        if (row.Kind == RowKind.VectorSet && VectorFeedValue.TextBytesMin(all.Added) > bytesMax)
            return null;
        return all.IsTooLarge ? null : Fields(row.Kind, FeedEntryElements.Of(row.Kind, all).Now, isNew, isFullValue: true);
    }

    private static byte[]? FormatFragments(in RowView row, bool isNew, int bytesMax)
    {
        if (row.Large is LargeEdit { Row.IsLoaded: false })
            return null;
        using var text = new ByteWriter();
        return FragmentedJsonType.TryWriteText(row, text, bytesMax) ? FormatScalar(text.Written, isNew) : null;
    }

    private static byte[] FormatScalar(ReadOnlySpan<byte> value, bool isNew)
    {
        using var field = new ByteWriter();
        FeedEntry.WriteField(field, isNew ? "new"u8 : "old"u8, value);
        return field.Written.ToArray();
    }

    private static byte[] Fields(RowKind kind, List<ChangedElement> elements, bool isNew, bool isFullValue)
    {
        using var to = new ByteWriter();
        ReadOnlySpan<byte> prefix = isNew ? "new:"u8 : "old:"u8;
        if (isNew && isFullValue)
            FeedEntry.WriteField(to, "reset"u8, "1"u8);
        foreach (ChangedElement element in elements)
        {
            if (kind == RowKind.Stream)
                WriteStreamEntry(to, [.. prefix, .. element.Name, (byte)':'], element.Value);
            else
                WriteField(to, prefix, element.Name, element.Value);
            if (isNew && element.ExpiryMs != 0)
                FeedEntry.WriteField(to, [.. "expires:"u8, .. element.Name], element.ExpiryMs);
        }
        return to.Written.ToArray();
    }

    private static void WriteStreamEntry(ByteWriter to, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> fields)
    {
        for (var field = new FeedEntry(fields); field.MoveNext();)
            WriteField(to, prefix, field.Name, field.Value);
    }

    private static void WriteField(
        ByteWriter to, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
        FeedEntry.WriteField(to, [.. prefix, .. name], value);
}
