using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The chunks that this node stores for one key, and the <see cref="PendingIo"/> tasks that are running for that key.
/// Each chunk is a record in the key's partition, named <c>id 20 | keyspace u8 | key</c>.
/// </summary>
internal sealed class ChunkOwner(Shard shard, byte keyspace, ushort partition, byte[] name)
{
    public const int NameAt = ChunkId.Bytes + 1;

    /// <summary>In the place of a time: the key's row had the part when it was last looked at.</summary>
    public const long InUse = long.MaxValue;

    private readonly List<PendingIo> _tasks = [];

    public Shard Shard => shard;

    public RecordKey Key => new(keyspace, partition, name);

    /// <summary>
    /// Those that are known to be here, each with the time until which it stays unless the row has it.
    /// </summary>
    public Dictionary<ChunkId, long> Chunks { get; } = [];

    /// <summary>When <see cref="ChunkSweep"/> looks at it next.</summary>
    public long DueMicros { get; set; }

    /// <summary>Until then somebody reads parts that the row does not have any more.</summary>
    public long ReadUntilMicros { get; set; }

    /// <summary>Until then no other node is asked for parts: none had what was asked for last.</summary>
    public long UnfetchedUntilMicros { get; set; }

    /// <summary>The row's parts cannot be read, here or elsewhere.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>When it last told which parts the row has.</summary>
    public long MarkedMicros { get; set; }

    /// <summary>Of the row when <see cref="ChunkSweep"/> looked last.</summary>
    public Version SeenVersion { get; set; }

    /// <summary>Parts are gathered that no row has yet.</summary>
    public bool IsGathering => Runs<RowCheckpoint>() || Runs<ChunkFetch>();

    /// <summary>The key's row, if the store keeps it as a large one. To ask counts as a use.</summary>
    public LargeRow? Row
    {
        get
        {
            shard.Store.Find(Key, null, out RecordView record, out _);
            var large = record.Large as LargeCollection;
            large?.NoteAccess(shard);
            return large?.Row;
        }
    }

    public bool Runs<T>()
        where T : PendingIo
    {
        _tasks.RemoveAll(static errand => errand.IsOver);
        return _tasks.Exists(static errand => errand is T);
    }

    public void Start(PendingIo errand) => _tasks.Add(errand.Start());

    /// <summary>The same for who is looking at no record.</summary>
    public void RunNow(PendingIo errand)
    {
        _tasks.RemoveAll(static errand => errand.IsOver);
        _tasks.Add(errand);
        errand.Resume(null);
    }

    /// <summary>Writes what the store keeps of <see cref="Row"/> to the log again.</summary>
    public bool TryRewrite() => shard.Store.Find(Key, null, out RecordView record, out _) == FindOutcome.Found && shard.Store.Rewrite(record.Place) == PutOutcome.Done;

    /// <summary>A part is here, and stays until a row may have come that has it.</summary>
    public void Retain(ChunkId part)
    {
        Chunks[part] = shard.Deadline(ChunkSweep.UnusedMs(shard));
        DueMicros = 0;
    }

    /// <summary>The row has these parts, or is about to.</summary>
    public void Use(ChunkManifest parts)
    {
        foreach (ChunkId part in parts.All.Where(Chunks.ContainsKey))
            Chunks[part] = InUse;
        DueMicros = 0;
    }

    /// <summary>False: the errand has to wait for the disk, and ask again.</summary>
    /// <param name="errand">That asks.</param>
    /// <param name="part">Which one.</param>
    /// <param name="bytes">Null: it is not here, or cannot be read.</param>
    /// <param name="wait">For what.</param>
    public bool TryRead(PendingIo errand, ChunkId part, out byte[]? bytes, out PendingIoWait wait)
    {
        bool isKnown = TryView(errand, part, out ReadOnlySpan<byte> view, out wait);
        bytes = view.IsEmpty ? null : view.ToArray();
        return isKnown;
    }

    /// <summary>Like <see cref="TryRead"/>, without a copy. The view is empty if the chunk is missing.</summary>
    public bool TryView(PendingIo errand, ChunkId part, out ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        FindOutcome found = shard.Store.Find(KeyOf(part), errand.Finished, out RecordView record, out ColdRead? cold);
        bytes = found == FindOutcome.Found ? record.Row : default;
        wait = new PendingIoWait(cold);
        if (found == FindOutcome.Found && !Chunks.ContainsKey(part))
            Retain(part);
        else if (found is FindOutcome.NotFound or FindOutcome.Damaged && Chunks.Remove(part))
            DueMicros = 0;
        return found != FindOutcome.Cold;
    }

    /// <summary>False: the errand has to wait for the disk or for room, and ask again.</summary>
    public bool TryPut(PendingIo errand, ChunkId part, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        wait = PendingIoWait.Later;
        if (!Chunks.ContainsKey(part))
        {
            RecordKey key = KeyOf(part);
            FindOutcome found = shard.Store.Find(key, errand.Finished, out _, out ColdRead? cold);
            wait = new PendingIoWait(cold);
            if (found == FindOutcome.Cold || shard.Store.Put(key, RecordFlags.None, Unsigned128.One, bytes) != PutOutcome.Done)
                return false;
        }
        Retain(part);
        return true;
    }

    /// <summary>The same for one that is to go.</summary>
    public bool TryForget(PendingIo errand, ChunkId part, out PendingIoWait wait)
    {
        RecordKey key = KeyOf(part);
        bool isGone = shard.Store.Find(key, errand.Finished, out _, out ColdRead? cold) != FindOutcome.Cold && shard.Store.Forget(key) == PutOutcome.Done;
        wait = new PendingIoWait(cold);
        if (isGone)
            Chunks.Remove(part);
        return isGone;
    }

    /// <summary>Of the record that has a part of a key's value.</summary>
    public static RecordKey KeyOf(ChunkId part, scoped in RecordKey key) => new(KeyspaceSettings.PartsId, key.Partition, (byte[])[.. part.ToArray(), key.Keyspace, .. key.Key]);

    private RecordKey KeyOf(ChunkId part) => KeyOf(part, Key);
}
