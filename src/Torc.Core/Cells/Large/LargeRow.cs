using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Streams;
using Torc.Core.Cells.Trees;

namespace Torc.Core.Cells.Large;

/// <summary>
/// A row with a large collection or string, kept so that a change touches little of it (<see cref="LargeElements"/>, <see cref="LargeStream"/>, <see cref="LargeText"/>). To everybody else it is the row that it was: what is written, sent and hashed
/// are its bytes, or how they differ. Which form a copy has is its own affair.
/// </summary>
/// <remarks>
/// The content of a paged row is a cache of its manifest and journal, so it can always be dropped and opened again.
/// A hash with field TTLs is never a large row, because every read of it checks the time of every field.
/// </remarks>
public sealed class LargeRow : LargeValue
{
    /// <summary>In the place of the <see cref="Checksum"/> of a row that is not loaded.</summary>
    public const uint NoChecksum = 0;

    private const int KeptBytesMax = 4_096;

    /// <summary>A shorter difference has too few pieces for their cache misses to overlap.</summary>
    private const int PrefetchedBytesMin = 256;

    /// <summary>The objects and buffers of an open paged row.</summary>
    private const int PagedOverheadBytes = 8 << 10;

    private readonly ByteWriter _all = new(0);
    private LargeEdit? _edit;
    private ByteWriter? _entry; // on its way to the journal
    private ChunkManifest? _parts;
    private byte[] _summary; // never changed in place: views of the row before may still be looked at

    private LargeRow(byte[] summary, LargeContent content) => (_summary, Content) = (summary, content);

    public override int Count => IsLoaded ? Content.Count : CountOf(Content.Kind, Header);

    public override ChunkManifest? Parts => _parts;

    /// <summary>That gets each change: <see cref="Parts"/>, or what will be that when its first checkpoint is written.</summary>
    public ChunkManifest? Journal { get; private set; }

    /// <summary>Receives every difference while a copy follows this row.</summary>
    public ChangeFeed? Feed { get; set; }

    /// <summary>Its content can be looked at. If not, it still takes differences, patches and deadlines.</summary>
    public bool IsLoaded => Content is not AbsentContent;

    public override long Length => _summary.Length + Content.Length;

    /// <summary>That it takes, about.</summary>
    public long MemoryBytes => Content.MemoryBytes + _all.Capacity + (Journal?.StubBytes ?? 0) + (Feed?.Bytes ?? 0)
        + (Unsorted?.MemoryBytes ?? 0)
        + (Paged is { } paged ? PagedOverheadBytes + paged.DirtyBytes + paged.PinnedBytes : 0);

    /// <summary>What a row has in front of its elements. By itself it is the row of a collection without any.</summary>
    public ReadOnlySpan<byte> Summary => _summary;

    /// <summary>Who keeps the row wants no command to ask for <see cref="Whole"/> beyond it.</summary>
    public int WholeBytesMax { get; set; } = int.MaxValue;

    public RowKind Kind => Content.Kind;

    /// <summary>The bytes of a string.</summary>
    public int TextLength => checked((int)Content.Length);

    /// <summary>The bytes that follow the header.</summary>
    public long ContentLength => Content.Length;

    /// <summary>Equal for two copies that have the same elements, whatever their order.</summary>
    public uint Checksum => IsLoaded ? Combine(Content.Sum, Length) : NoChecksum;

    public override ReadOnlySpan<byte> Whole
    {
        get
        {
            if (Paged is not null && Length > WholeBytesMax)
                throw new PageFaultException(PageFault.TooLarge);
            Paged?.Cache.CheckWhole(Length, Count); // even if the copy exists, because the command makes others
            if (_all.Length == 0)
            {
                CopyTo(_all.GetSpan((int)Length));
                _all.Advance((int)Length);
            }
            return _all.Written;
        }
    }

    /// <summary>The manifest refers to trees.</summary>
    public bool IsPaged => _parts?.Trees is not null;

    /// <summary>Null unless the row is paged and has been opened.</summary>
    public JournalReplay? Replay { get; private set; }

    /// <summary>The same. It lacks the backlog of changes unless the row <see cref="IsLoaded"/>.</summary>
    public PagedValue? Paged => Replay?.Value;

    /// <summary>A loaded hash or set is in <see cref="NameOrder"/>.</summary>
    public bool IsOrderedByName => Content is ElementContent { IsOrderedByName: true };

    /// <summary>Set by <see cref="OrderByName"/>. Whoever loads or pages the row drops it.</summary>
    public UnsortedContent? Unsorted { get; set; }

    /// <summary>A hash or a set needs <see cref="OrderByName"/> before it can be paged.</summary>
    public bool NeedsNameOrder => NameOrder.AppliesTo(Kind) && !NameOrder.IsFlagged(Kind, Header);

    /// <summary>The one change of it that may be under way.</summary>
    internal LargeEdit Edit => _edit ??= new LargeEdit(this);

    internal LargeContent Content { get; set; }

    /// <summary>What the value has in front of its content.</summary>
    public ReadOnlySpan<byte> Header => HeaderIn(_summary);

    /// <summary>Of a collection.</summary>
    internal ElementContent Elements => (ElementContent)Content;

    /// <summary>False: the row is none that can be kept so.</summary>
    public static bool TryMake(in RowView row, [NotNullWhen(true)] out LargeRow? large)
    {
        large = row.IsChunked ? row.Large as LargeRow : null;
        if (large is not null)
            return true;
        if (row.Large is not null || !row.IsWhole || !row.HasValue || row.Kind == RowKind.Json || !row.Attributes.IsNone || row.HasFieldDeadlines)
            return false;
        ReadOnlySpan<byte> value = row.Value, packed = value[ValuePatch.HeaderBytesOf(row.Kind, value)..];
        LargeContent? content = row.Kind switch
        {
            RowKind.String => new LargeText(packed),
            RowKind.Stream => new LargeStream(packed, (int)new StreamHeader(value).BlocksLength),
            _ => LargeElements.TryMake(row.Kind, packed, value, out LargeElements? elements) ? elements : null,
        };
        large = content is null ? null : new LargeRow(row.Encoded[..^packed.Length].ToArray(), content);
        return large is not null;
    }

    /// <summary>The row that a stub stands for, not loaded. Null: the bytes are no stub.</summary>
    internal static LargeRow? OfStub(Version version, ReadOnlySpan<byte> stub)
    {
        if (ChunkManifest.Read(stub, out ReadOnlySpan<byte> summary, out long length) is not { } parts || ChunkManifest.IsStub(summary) || !RowView.TryDecode(version, summary, out RowView head))
            return null;
        var row = new LargeRow(summary.ToArray(), new AbsentContent(head.Kind, length)) { _parts = parts, Journal = parts };
        if (parts.Trees is not null && !PagedValue.Supports(head.Kind))
            return null;
        return head.Kind is not (RowKind.None or RowKind.Json) && head.Attributes.IsNone && row.IsSummary(version, summary, out _) ? row : null;
    }

    /// <summary>Reads the nodes that a lookup by name needs. It may throw a page fault.</summary>
    public void Touch(ReadOnlySpan<byte> name)
    {
        if (Content is ElementContent elements && ElementReader.HasNames(Kind))
            elements.TryFind(name, out _);
    }

    /// <summary>Takes a snapshot for a checkpoint, and starts a <see cref="Journal"/> if there is none.</summary>
    public ContentSnapshot Freeze()
    {
        Journal ??= new ChunkManifest();
        return new ContentSnapshot(Content);
    }

    /// <summary>These parts make the row as it is now. Null: it is one record again.</summary>
    /// <param name="parts">All of them are in the log.</param>
    /// <param name="tryWrite">Puts the row into the log in its new form. When it cannot, the old one stays.</param>
    public bool TryStoreIn(ChunkManifest? parts, Func<bool> tryWrite)
    {
        (ChunkManifest?, ChunkManifest?) before = (_parts, Journal);
        Journal = _parts = parts;
        if (tryWrite())
            return true;
        (_parts, Journal) = before;
        return false;
    }

    /// <summary>
    /// Opens the trees of the manifest, and drops any other content. The row is loaded at once if that needs no reads,
    /// and otherwise after <see cref="StepReplay"/>.
    /// </summary>
    public void Open(NodeCache cache, INodeSource source)
    {
        Replay = new JournalReplay(Kind, _parts!, cache, source);
        Feed = null;
        Unsorted = null;
        Content = Replay.BacklogBytes == 0 && Kind != RowKind.Stream
            ? Replay.Value.Content
            : new AbsentContent(Kind, Content.Length);
    }

    /// <summary>Drops the changed nodes. The journal still has their changes.</summary>
    public void Reopen() => Open(Paged!.Cache, Replay!.Source);

    /// <summary>Makes commands wait until the next <see cref="StepReplay"/>.</summary>
    public void Suspend() => Content = new AbsentContent(Kind, Content.Length);

    /// <summary>Applies some of the journal's backlog. It may throw a <see cref="PageFaultException"/>.</summary>
    public ReplayStep StepReplay()
    {
        if (Replay!.IsBroken)
            Reopen();
        ReplayStep step = Replay.Step(_parts!);
        if (step != ReplayStep.Done)
            return step;
        LargeContent content = Replay.Value.Content;
        if (content.Length != Content.Length || content.Count != Count)
            throw new PageFaultException(PageFault.Damaged);
        Content = content;
        return step;
    }

    /// <summary>
    /// Turns a short paged row back into one record. It may throw a page fault, and then changes nothing.
    /// </summary>
    /// <param name="tryWrite">Writes the row to the log. If that fails, the row stays paged.</param>
    public bool TryUnpage(Func<bool> tryWrite)
    {
        Check.That(TryMake(new RowView(new Version(1, 0), Whole), out LargeRow? resident));
        (LargeContent Content, JournalReplay? Replay) before = (Content, Replay);
        Content = resident.Content;
        Replay = null;
        Rest();
        if (TryStoreIn(null, tryWrite))
            return true;
        (Content, Replay) = before;
        return false;
    }

    /// <summary>
    /// The edit that puts a chunked hash or set into <see cref="NameOrder"/>. It only sets the flag. Each replica then
    /// counts the row as not loaded, and sorts it on another thread as it pages or loads it.
    /// </summary>
    public LargeEdit OrderByName(Version version, long deadlineMs)
    {
        Check.That(_parts is not null && NeedsNameOrder);
        using var header = new ByteWriter();
        NameOrder.WriteHeader(header, Count);
        LargeEdit edit = Edit;
        edit.Begin();
        edit.End(version, deadlineMs, header.Written);
        return edit;
    }

    /// <summary>Elements that a header tells of.</summary>
    internal static int CountOf(RowKind kind, ReadOnlySpan<byte> header) => kind is RowKind.String or RowKind.Stream ? 0 : new ElementReader(kind, header, 0).Header;

    /// <summary>The same for a row that may lie in one piece here, and be large elsewhere.</summary>
    public static uint ChecksumOf(in RowView row)
    {
        if (row.Large is LargeRow large)
            return large.Checksum;
        ReadOnlySpan<byte> value = row.Value;
        if (row.Kind is RowKind.String or RowKind.Json)
            return Combine(LargeText.SumOf(value), row.Length);
        if (row.Kind == RowKind.Stream && new StreamHeader(value) is var header)
            return Combine(LargeStream.SumOf(value[header.Bytes..], (int)header.BlocksLength), row.Length);
        var elements = new ElementReader(row.Kind, value, 0);
        ulong sum = 0;
        while (elements.MoveNext())
            sum += StableHash.Hash64(value[elements.Start..elements.End]);
        return Combine(sum, row.Length);
    }

    /// <summary>The row that another copy has made of this one. False: the difference has to be applied to the row in one piece.</summary>
    public bool TryEdit(Version version, ReadOnlySpan<byte> difference, out RowView made)
    {
        made = default;
        if (!Fits(version, difference, out ReadOnlySpan<byte> summary, out long length))
            return false;
        Edit.Take(version, difference, summary, length, out made);
        return true;
    }

    /// <summary>Goes on with a scan of all but lists. What is there from its first call to its last is given, and may be given twice.</summary>
    /// <param name="cursor">0 at first.</param>
    /// <param name="wanted">About so many elements.</param>
    /// <param name="found">Gets them, packed as those of a small collection.</param>
    /// <returns>The next cursor; 0 at the end.</returns>
    public ulong Scan(ulong cursor, int wanted, ByteWriter found)
    {
        using var packed = new ByteWriter();
        ulong next = Elements.Scan(cursor, wanted, packed, out int count);
        ElementWriter.Header(found, count);
        found.Write(packed.Written);
        return next;
    }

    /// <summary>The element of a list at a rank. The span is valid until the row changes.</summary>
    public ReadOnlySpan<byte> ElementAt(int rank) => NameOf(Elements.Find(rank).Packed);

    /// <summary>The offset of an element in a <see cref="ValuePatch"/>. The rank may be <see cref="Count"/>.</summary>
    public long OffsetOf(int rank) => Elements.OffsetOf(rank);

    /// <summary>Adds one element to either end of a list.</summary>
    public LargeEdit Push(Version version, long deadlineMs, bool atHead, ReadOnlySpan<byte> element)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        edit.InsertElement(atHead ? 0 : Content.Length, element);
        edit.End(version, deadlineMs, Count + 1);
        return edit;
    }

    /// <summary>Moves the first element of a list to its end, or the last one to its start.</summary>
    public LargeEdit Rotate(Version version, long deadlineMs, bool fromHead, out ReadOnlySpan<byte> element)
    {
        ReadOnlySpan<byte> packed = Elements.Find(fromHead ? 0 : Count - 1).Packed;
        element = NameOf(packed);
        LargeEdit edit = Edit;
        edit.Begin();
        if (fromHead)
        {
            edit.Replace(0, packed.Length, default);
            edit.Replace(Content.Length, 0, packed);
        }
        else
        {
            edit.Replace(0, 0, packed);
            edit.Replace(Content.Length - packed.Length, packed.Length, default);
        }
        edit.End(version, deadlineMs, Count);
        return edit;
    }

    /// <summary>Elements in a range of ranks give way to others.</summary>
    /// <param name="version">Of the change.</param>
    /// <param name="deadlineMs">Of the key; 0: none.</param>
    /// <param name="rank">Of the first that goes, or in front of which others come.</param>
    /// <param name="removed">How many go.</param>
    /// <param name="added">Packed elements that come.</param>
    /// <param name="addedCount">How many come.</param>
    public LargeEdit Replace(Version version, long deadlineMs, int rank, int removed, ReadOnlySpan<byte> added, int addedCount)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        long offset = Elements.OffsetOf(rank);
        if (removed > 0 || addedCount > 0)
            edit.Replace(offset, removed == 0 ? 0 : Elements.OffsetOf(rank + removed) - offset, added);
        edit.End(version, deadlineMs, Count - removed + addedCount);
        return edit;
    }

    /// <summary>The same row at another version, and with another deadline.</summary>
    public LargeEdit Renew(Version version, long deadlineMs)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        edit.End(version, deadlineMs, Header);
        return edit;
    }

    /// <summary>The change that a <see cref="ValuePatch"/> tells of.</summary>
    public LargeEdit Patch(Version version, long deadlineMs, ReadOnlySpan<byte> patch)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        var splices = new ValuePatch(patch);
        while (splices.MoveNext())
            edit.Replace(splices.Offset, splices.Removed, splices.Added);
        edit.End(version, deadlineMs, splices.Header);
        return edit;
    }

    /// <summary>Bytes of a string take the place of those that are there; in between are zeros when they begin behind its end.</summary>
    public LargeEdit Overwrite(Version version, long deadlineMs, int offset, ReadOnlySpan<byte> part)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        if (offset > TextLength)
            edit.Replace(TextLength, 0, new byte[offset - TextLength]);
        edit.Replace(Math.Min(offset, TextLength), Math.Min(part.Length, Math.Max(TextLength - offset, 0)), part);
        edit.End(version, deadlineMs, Count);
        return edit;
    }

    /// <summary>Bytes of a string.</summary>
    public ReadOnlySpan<byte> Slice(int offset, int count) => ((LargeText)Content).Slice(offset, count);

    /// <summary>As many as fill a span.</summary>
    public void CopyText(long offset, Span<byte> to) => Content.CopyTo(offset, to);

    /// <summary>All elements go but those in a range of ranks.</summary>
    public LargeEdit Keep(Version version, long deadlineMs, int rank, int count)
    {
        LargeEdit edit = Edit;
        edit.Begin();
        long end = Elements.OffsetOf(rank + count);
        edit.Replace(0, Elements.OffsetOf(rank), default);
        edit.Replace(end, Elements.Length - end, default);
        edit.End(version, deadlineMs, count);
        return edit;
    }

    /// <summary>Writes all bytes of the row.</summary>
    public void CopyTo(Span<byte> to)
    {
        _summary.CopyTo(to);
        Content.CopyTo(0, to[_summary.Length..checked((int)Length)]);
    }

    /// <summary>The row in one piece goes, if somebody asked for that: it takes as much memory again.</summary>
    public void Rest() => _all.ClearAndKeep(KeptBytesMax);

    /// <summary>Whether a <see cref="Difference"/> is one that <see cref="Apply"/> takes: it makes what stands in front of the elements by itself, and replaces whole elements.</summary>
    /// <param name="version">Of the row that it makes.</param>
    /// <param name="difference">From anywhere.</param>
    public bool Fits(Version version, ReadOnlySpan<byte> difference) => Fits(version, difference, out _, out _);

    private bool Fits(Version version, ReadOnlySpan<byte> difference, out ReadOnlySpan<byte> summary, out long length)
    {
        var pieces = new LargePieces(difference, _summary);
        summary = pieces.Summary;
        length = summary.Length + Content.Length;
        if (!pieces.IsValid || !IsSummary(version, summary, out int count) || (_parts is null && Reorders(summary)))
            return false;
        if (IsOrderedByName && !NameOrder.IsFlagged(Kind, HeaderIn(summary)))
            return false; // the row was rewritten in one piece elsewhere, and its elements have lost their order
        int found = Count;
        while (pieces.MoveNext(Content.Length))
        {
            if (!Content.CanReplace(pieces.Offset, pieces.Removed, pieces.Added, out int gained))
                return false;
            length += pieces.Added.Length - pieces.Removed;
            found += gained;
        }
        return pieces.IsComplete && LargeEdit.LengthField(length) == BinaryPrimitives.ReadInt32LittleEndian(difference)
            && (count == found || !IsLoaded || Paged is not null);
    }

    /// <summary>Makes the change that a difference tells of.</summary>
    public void Apply(ReadOnlySpan<byte> difference)
    {
        if (Journal is not null)
        {
            WriteForJournal(difference, _entry ??= new ByteWriter());
            Journal.Append(_entry.Written);
            bool isApplied = TryApplyJournaled(_entry.Written, difference);
            _entry.ClearAndKeep(KeptBytesMax);
            if (isApplied)
                return;
        }
        if (Feed?.TryAppend(difference) == false)
            Feed = null;
        ApplyUnrecorded(difference);
    }

    /// <summary>Writes a difference as the journal has it.</summary>
    internal void WriteForJournal(ReadOnlySpan<byte> difference, ByteWriter to)
    {
        int start = to.ReserveNumber();
        var pieces = new LargePieces(difference, _summary);
        var patch = new PatchWriter(to);
        while (pieces.MoveNext(Content.Length))
            patch.Splice(pieces.Offset, pieces.Removed).Write(pieces.Added);
        patch.Header().Write(HeaderIn(pieces.Summary));
        to.SetLength(start);
    }

    /// <summary>Makes a change that the journal does not get.</summary>
    private void ApplyUnrecorded(ReadOnlySpan<byte> difference)
    {
        var pieces = new LargePieces(difference, _summary);
        long moved = 0, length = Content.Length;
        LargeElements? prefetching = difference.Length >= PrefetchedBytesMin ? Content as LargeElements : null;
        for (int index = 0; ; index++)
        {
            if (index % LargeElements.PrefetchedPiecesMax == 0)
                prefetching?.Prefetch(pieces, length, moved);
            if (!pieces.MoveNext(length))
                break;
            Content.Replace(pieces.Offset + moved, pieces.Removed, pieces.Added);
            moved += pieces.Added.Length - pieces.Removed;
        }
        Check.That(pieces.IsComplete);
        Settle(pieces.Summary.ToArray());
    }

    /// <summary>The content is changed, and this stands in front of it now.</summary>
    internal void Settle(byte[] summary)
    {
        _summary = summary;
        if (Content is LargeStream stream)
            stream.Settle(Header);
        Rest();
    }

    /// <summary>One write made all of the row, so its bytes are the same at any version.</summary>
    internal static ReadOnlySpan<byte> HeaderIn(ReadOnlySpan<byte> summary) => new RowView(new Version(1, 0), summary).Value;

    /// <summary>The row, as it is seen beside its version.</summary>
    public void View(Version version, out RowView row) => row = new RowView(version, _summary, this);

    protected override void WriteStub(ByteWriter stub) => _parts!.WriteStub(stub, _summary, Content.Length);

    private bool Reorders(ReadOnlySpan<byte> summary) =>
        Content is LargeElements { IsOrderedByName: false } && NameOrder.AppliesTo(Kind)
        && NameOrder.IsFlagged(Kind, HeaderIn(summary));

    /// <summary>
    /// Applies an entry of the journal to a paged row. Returns false if the caller must apply the difference to
    /// <see cref="Content"/>, which is absent if the entry has to be replayed later.
    /// </summary>
    private bool TryApplyJournaled(ReadOnlySpan<byte> entry, ReadOnlySpan<byte> difference)
    {
        if (Replay is null && !NameOrder.AppliesTo(Kind))
            return false;
        ReadOnlySpan<byte> summary = new LargePieces(difference, _summary).Summary;
        long length = Content.Length;
        if (Replay?.TryApply(entry, IsLoaded) == true)
        {
            Settle(summary.ToArray());
            return true;
        }
        if (Reorders(summary))
            Unsorted = new UnsortedContent(Content, HeaderIn(summary).ToArray(), Journal!);
        if (IsLoaded && (Replay is not null || Reorders(summary)))
            Content = new AbsentContent(Kind, length);
        return false;
    }

    private static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> element) =>
        PackedElement.At(RowKind.List, element, 0, 0).Name(element);

    private static uint Combine(ulong sum, long length) => (uint)StableHash.Combine(sum, (ulong)length);

    private bool IsSummary(Version version, ReadOnlySpan<byte> summary, out int count)
    {
        var rest = new ByteReader(summary);
        bool isRight = RowCodec.TryReadHead(ref rest, version, out RowHead head, out bool isGeneral, out _) && !isGeneral && head.Kind == Content.Kind && head.Base == version;
        count = 0;
        if (isRight && head.Kind == RowKind.String)
            return rest.Complete;
        if (isRight && head.Kind == RowKind.Stream)
            return StreamHeader.IsAll(rest.TakeRest());
        ulong header = Varint.Read(ref rest);
        count = (int)(header >> 1);
        return isRight && (header & 1) == 0 && rest.Complete;
    }
}
