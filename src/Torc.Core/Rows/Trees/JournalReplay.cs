using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

public enum ReplayStep
{
    /// <summary>Every change in the journal has been applied.</summary>
    Done,

    /// <summary>Some changes were applied, and more remain.</summary>
    Progress,

    /// <summary>
    /// The caller must read the chunk with the next change: see <see cref="JournalReplay.NextChunk"/>.
    /// </summary>
    NeedsChunk,
}

/// <summary>
/// Applies a row's journal (its changes since the last checkpoint) to a paged value, whose B+ trees are loaded from
/// disk on demand. A change is normally applied at once. If it would have to wait for the disk or for memory, it stays
/// in the journal as a backlog, and the row counts as not loaded until the backlog has been replayed. So applying a
/// logged change never fails and never waits.
/// </summary>
/// <remarks>The position counts from the end of the journal, because a checkpoint drops its beginning.</remarks>
public sealed class JournalReplay
{
    private const int PatchesPerStepMax = 256;

    private readonly List<byte> _buffer = []; // the start of the backlog
    private readonly List<byte> _header = [];
    private PatchPosition _position; // within the first change of the backlog

    internal JournalReplay(RowKind kind, ChunkManifest manifest, NodeCache cache, INodeSource source)
    {
        Value = PagedValue.Open(kind, manifest.Trees!, cache, source);
        Source = source;
        BacklogBytes = manifest.JournalBytes - manifest.SkippedJournalBytes;
        _header.AddRange(manifest.Header);
        _position = PatchPosition.Decode(manifest.Header);
    }

    public PagedValue Value { get; }

    public long BacklogBytes { get; private set; }

    /// <summary>Whether a long change has been applied only in part.</summary>
    public bool IsWithinChange => !_position.IsAtStart;

    /// <summary>A change has failed halfway, so the trees must be reopened (<see cref="LargeRow.Reopen"/>).</summary>
    public bool IsBroken => Value.IsBroken;

    public INodeSource Source { get; }

    /// <summary>The chunk that continues the backlog, and the offset in it to pass to <see cref="AddBytes"/>.</summary>
    public (ChunkId Chunk, int Offset) NextChunk(ChunkManifest journal) => journal.Locate(PositionIn(journal))!.Value;

    public void AddBytes(ReadOnlySpan<byte> bytes) => _buffer.AddRange(bytes);

    /// <summary>Starts a checkpoint of the changes that the value has so far.</summary>
    public (INodeSequence Nodes, byte[] Header, long JournalBytes) Freeze(ChunkManifest journal) =>
        (Value.Freeze(), _position.IsAtStart ? [.. _header] : _position.Encode(), journal.JournalBytes - BacklogBytes);

    /// <summary>Applies a new entry of the journal, or returns false if it has joined the backlog.</summary>
    internal bool TryApply(ReadOnlySpan<byte> entry, bool isLoaded)
    {
        NodeAccess before = Value.Cache.Access;
        Value.Cache.Access = new NodeAccess(MayFault: true);
        try
        {
            // The cache defers changes while memory is short.
            if (isLoaded && !Value.Cache.IsThrottlingWrites && TryApplyEntry(entry))
                return true;
        }
        catch (PageFaultException)
        {
            // Replaying the backlog will hit the same fault and handle it.
        }
        finally
        {
            Value.Cache.Access = before;
        }
        BacklogBytes += entry.Length;
        return false;
    }

    /// <summary>Applies the next changes of the backlog. It may fault, and can then be called again.</summary>
    internal ReplayStep Step(ChunkManifest journal)
    {
        Value.LoadPinnedData(); // data that is always in memory, such as a stream's consumer groups
        if (_buffer.Count < BacklogBytes && !HasEntryAt(0))
        {
            // Older journal bytes are stored in chunks, and the newest are in memory, in its tail.
            long position = PositionIn(journal);
            if (journal.Locate(position) is not null)
                return ReplayStep.NeedsChunk;
            AddBytes(journal.Tail[^(int)(journal.JournalBytes - position)..]);
        }
        if (BacklogBytes > 0 && !HasEntryAt(0))
            throw new PageFaultException(PageFault.Damaged);
        int used = 0;
        try
        {
            long dirtyMax = Value.DirtyBytes + ((long)PatchesPerStepMax * Value.Cache.Shape.LeafBytesMax);
            for (int count = 0; count < PatchesPerStepMax && Value.DirtyBytes < dirtyMax && HasEntryAt(used); count++)
            {
                ReadOnlySpan<byte> rest = CollectionsMarshal.AsSpan(_buffer)[used..];
                int length = sizeof(int) + BinaryPrimitives.ReadInt32LittleEndian(rest);
                if (!TryApplyEntry(rest[..length]))
                    break;
                used += length;
            }
        }
        finally
        {
            _buffer.RemoveRange(0, used);
            BacklogBytes -= used;
        }
        if (BacklogBytes > 0)
            return ReplayStep.Progress;
        _buffer.TrimExcess();
        return ReplayStep.Done;
    }

    private long PositionIn(ChunkManifest journal) => journal.JournalBytes - BacklogBytes + _buffer.Count;

    private bool HasEntryAt(int at) =>
        BinaryPrimitives.TryReadUInt32LittleEndian(CollectionsMarshal.AsSpan(_buffer)[at..], out uint length)
        && length <= _buffer.Count - at - sizeof(int);

    private bool TryApplyEntry(ReadOnlySpan<byte> entry)
    {
        var patch = new ValuePatch(entry[sizeof(int)..]);
        if (!_position.TryApply(Value, patch))
            return false;
        _header.Clear();
        _header.AddRange(patch.Header);
        return true;
    }
}
