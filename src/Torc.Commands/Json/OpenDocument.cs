using Torc.Commands.Json.Fragments;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// A key's document during one command, including its changes so far. It is either text or fragments, and
/// <see cref="Store"/> chooses the form that suits its new size.
/// </summary>
internal sealed class OpenDocument : IDisposable
{
    /// <summary>The bytes of text, and the pieces of a fragment list, that cost one step to process again.</summary>
    private const int BytesPerStep = 4, PiecesPerStep = 8;

    /// <summary>A patch above 1/N of the record size may not fit in the journal of a chunked row.</summary>
    private const int PatchDivisor = 4;

    private readonly JsonLimits _limits;
    private readonly ByteWriter _text;
    private JsonTree? _textTree;
    private FragmentList? _list; // null if the document is text or does not exist
    private FragmentTree? _fragmentTree;

    public OpenDocument(scoped in RowView row, bool isLive, JsonLimits limits)
    {
        _limits = limits;
        ReadOnlySpan<byte> text = isLive && row.Kind == RowKind.Json ? row.Value : default;
        _text = new ByteWriter(text.Length);
        _text.Write(text);
        _list = isLive && row.Kind == RowKind.JsonFragments ? FragmentList.Of(row) : null;
    }

    public OpenDocument(FragmentList list, JsonLimits limits)
    {
        _limits = limits;
        _text = ByteWriter.Small();
        _list = list;
    }

    /// <summary>The sizes of new fragments. Only a write needs them.</summary>
    public FragmentShape? Shape { get; init; }

    public WriteLimit WriteLimit { get; init; } = WriteLimit.OfText;

    public bool Exists => _list is not null || _text.Length > 0;

    /// <summary>Whether a document that is an array or an object has no children.</summary>
    public bool IsEmpty => _text.Length == "{}".Length;

    public bool IsChanged { get; private set; }

    /// <summary>The values of an existing document, valid until the next change.</summary>
    public JsonTree Tree => _list is null ? _textTree ??= new JsonTree(_text.Written, _limits) : FragmentTree.Values;

    /// <summary>The work that each further path of a command repeats.</summary>
    public int StepsPerPath => (_text.Length / BytesPerStep) + ((_list?.PieceCount ?? 0) / PiecesPerStep);

    private FragmentTree FragmentTree => _fragmentTree ??= new FragmentTree(_list!, _limits);

    public static WriteLimit WriteLimitOf(in WriteContext context) => context.MayWriteFragments
        ? new WriteLimit(context.ValueBytesMax, IsPerCommand: true)
        : new WriteLimit(JsonLimits.UnfragmentedBytesMax);

    /// <summary>Splits a document if it is long. Returns null if it is to be stored as text.</summary>
    /// <exception cref="JsonRefusalException">The fragments are far too long for a record.</exception>
    public static Fragment? SplitIfLong(scoped in WriteContext context, ReadOnlySpan<byte> text)
    {
        FragmentShape shape = context.Options.Commands.JsonFragments;
        // A transaction can store fragments that exceed a record. Any other write is refused when it is applied.
        return context.MayWriteFragments && text.Length > shape.TextBytesMax
            ? FragmentBuilder.Split(text, shape, new WriteLimit(2L * context.ValueBytesMax, IsPerCommand: true))
            : null;
    }

    /// <summary>Makes a read of more bytes of fragments throw a <see cref="LongReadException"/>.</summary>
    public void LimitTurn(long bytesMax) => _list?.TurnBytesMax = bytesMax;

    /// <summary>Appends the entire document to a reply.</summary>
    public void WriteText(ByteWriter to)
    {
        if (_list is null)
            to.Write(_text.Written);
        else
            FragmentTree.WriteText(JsonTree.Root, to);
    }

    /// <summary>The bytes that a value takes in the row.</summary>
    public long StoredBytesOf(int value) =>
        Tree.IsReference(value) ? FragmentTree.StoredBytesOf(value) : Tree.Text(value).Length;

    /// <summary>Returns the first fragment of a value, or null unless its fragments exceed a size.</summary>
    public Fragment? RootIfLongerThan(int value, long bytes) =>
        _list is not null && Tree.IsReference(value) && FragmentTree.StoredBytesOf(value) > bytes
            ? FragmentTree.RootOf(value)
            : null;

    /// <summary>Changes or removes the selected values, and returns their number.</summary>
    /// <param name="chosen">The selected values, in any order.</param>
    /// <param name="changeOf">Returns the change of a value. If null, the values are removed.</param>
    /// <param name="addedDepth">The nesting depth of any inserted JSON.</param>
    public int Rewrite(List<int> chosen, Func<int, JsonChange>? changeOf, int addedDepth = 0)
    {
        if (chosen.Count == 0)
            return 0;
        using var rewrite = new JsonRewrite(Tree, chosen, changeOf, WriteLimit);
        if (_list is not null)
        {
            RewriteFragments(rewrite);
            return rewrite.Changed;
        }
        bool mayBeTooDeep = addedDepth > 0 && Tree.Depth + addedDepth > JsonLimits.DepthMax;
        Replace(rewrite.TextOf(JsonTree.Root));
        return mayBeTooDeep && Tree.Depth > JsonLimits.DepthMax ? throw JsonLimits.TooDeep : rewrite.Changed;
    }

    /// <summary>Replaces the document with compact JSON text. Empty text deletes the key.</summary>
    public void Replace(ReadOnlySpan<byte> text)
    {
        _text.Clear();
        _text.Write(text);
        OnChanged();
        _list?.Dispose();
        _list = null;
    }

    /// <summary>
    /// Refuses a document that has to stay one text, and has outgrown a log record. The record also holds its key and
    /// the request IDs that its row remembers.
    /// </summary>
    public void CheckSize(scoped in WriteContext context)
    {
        int bytesBefore = context.IsLive ? context.Row.ValueLength : 0;
        if (!context.MayWriteFragments && _text.Length > bytesBefore)
            new WriteLimit(Math.Min(JsonLimits.UnfragmentedBytesMax, context.ValueBytesMax / 2)).Check(_text.Length);
    }

    /// <summary>Writes the changed document to its key. If it throws, nothing has been written.</summary>
    public void Store(ref WriteContext context)
    {
        // Either form can be the longer one, so a full store could refuse a removal that changes the form.
        if (_list is not null)
        {
            using var patch = new ByteWriter();
            long bytes = _list.WritePatch(patch);
            if (bytes >= Shape!.TextBytesMax / 2 || context.IsStoreFull)
            {
                StoreFragments(ref context, patch.Written, bytes);
                return;
            }
            FragmentTree.WriteText(JsonTree.Root, _text);
        }
        bool staysText = context.IsLive && context.Row.Kind == RowKind.Json && _text.Length <= context.Row.ValueLength
            && context.IsStoreFull;
        if (_text.Length == 0)
            context.Delete();
        else if (!staysText && SplitIfLong(context, _text.Written) is { } root)
            FragmentBuilder.Pack(root, context.UpdateValue(RowKind.JsonFragments));
        else
            context.UpdateValue(RowKind.Json).Write(_text.Written);
    }

    public void Dispose()
    {
        _textTree?.Dispose();
        _fragmentTree?.Dispose();
        _list?.Dispose();
        _text.Dispose();
    }

    private void StoreFragments(ref WriteContext context, scoped ReadOnlySpan<byte> patch, long bytes)
    {
        bool fitsRecord = bytes + context.Request.Key.Length + ChunkedRows.RecordOverheadBytes < context.ValueBytesMax;
        if (fitsRecord && patch.Length > context.ValueBytesMax / PatchDivisor)
            _list!.Pack(context.UpdateValue(RowKind.JsonFragments));
        else
            context.Patch(RowKind.JsonFragments, context.Row.ExpiryMs, patch);
    }

    private void RewriteFragments(JsonRewrite rewrite)
    {
        using var builder = new FragmentBuilder(Shape!, WriteLimit);
        LeafValue document = new FragmentRewrite(FragmentTree, rewrite, builder).Run();
        if (document.Root is null)
        {
            Replace(document.Text);
            return;
        }
        _list!.Replace(document.Root);
        OnChanged();
    }

    private void OnChanged()
    {
        _textTree?.Dispose();
        _fragmentTree?.Dispose();
        _textTree = null;
        _fragmentTree = null;
        IsChanged = true;
    }
}
