using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Maps;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The chunks that this node stores for one key, and the <see cref="PendingIo"/> tasks that are running for that key.
/// Each chunk is a record in the key's partition, named <c>id 20 | keyspace u8 | key</c>.
/// </summary>
internal sealed class ChunkOwner(Shard shard, byte keyspace, ushort partition, byte[] name) : IChunkStore
{
    public const int NameAt = ChunkId.Bytes + 1;

    /// <summary>In the place of a time: the key's row had the part when it was last looked at.</summary>
    public const long InUse = long.MaxValue;

    private readonly List<PendingIo> _tasks = [];

    private OwnedTrees? _trees;

    public Shard Shard => shard;

    public OwnedTrees Trees => _trees ??= new OwnedTrees(this);

    /// <summary>Nothing would be lost if this object were dropped.</summary>
    public bool IsIdle => Chunks.Count == 0 && !IsDamaged && _trees is not { IsIdle: false } && !Runs<PendingIo>()
        && shard.Now.MonotonicMicros >= ExplainsDelaysUntilMicros;

    public IEnumerable<PendingIo> Tasks => _tasks.Where(static task => !task.IsOver);

    /// <summary>At most one checkpoint runs at a time, because each replaces the manifest that it began with.</summary>
    public bool IsCheckpointing => Runs<RowCheckpoint>() || Runs<TreeCheckpoint>();

    ChunkOwner IChunkStore.Owner => this;

    bool IChunkStore.HoldsNodes => false;

    public RecordKey Key => new(keyspace, partition, name);

    /// <summary>
    /// Those that are known to be here, each with the time until which it stays unless the row has it.
    /// </summary>
    public Dictionary<ChunkId, long> Chunks { get; } = [];

    /// <summary>When <see cref="ChunkSweep"/> looks at it next.</summary>
    public long DueMicros { get; set; }

    /// <summary>Until then somebody reads parts that the row does not have any more.</summary>
    public long ReadUntilMicros { get; set; }

    /// <summary>The result of the last <see cref="ChunkFetch"/> that failed.</summary>
    public FetchRefusal? Refusal { get; set; }

    /// <summary>A request whose deadline is before this time may have waited for the row's disk I/O.</summary>
    public long ExplainsDelaysUntilMicros { get; private set; }

    /// <summary>The row's parts cannot be read, here or elsewhere.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>When it last told which parts the row has.</summary>
    public long MarkedMicros { get; set; }

    /// <summary>Of the row when <see cref="ChunkSweep"/> looked last.</summary>
    public Version SeenVersion { get; set; }

    /// <summary>Parts are gathered that no row has yet.</summary>
    public bool IsGathering => Runs<RowCheckpoint>() || Runs<ChunkFetch>();

    /// <summary>The key's row, if the store keeps it as a large one. Asking keeps it in memory for a moment.</summary>
    public LargeRow? Row
    {
        get
        {
            shard.Store.Find(Key, null, out RecordView record, out _);
            var large = record.Large as LargeCollection;
            large?.Pin(shard);
            return large?.Row;
        }
    }

    public bool Runs<T>()
        where T : PendingIo
    {
        _tasks.RemoveAll(static errand => errand.IsOver);
        return _tasks.Exists(static errand => errand is T);
    }

    public ChunkFetch? FetchThatDelays(ushort sender)
    {
        foreach (PendingIo task in _tasks)
        {
            if (task is ChunkFetch { IsOver: false } fetch && fetch.Delays(sender))
                return fetch;
        }
        return null;
    }

    /// <summary>A load or a fetch has succeeded.</summary>
    public void OnArrived() => ExplainsDelaysUntilMicros = shard.Deadline(shard.Options.OperationTimeoutMs);

    /// <summary>
    /// A page has been read, or a checkpoint has advanced. That is recorded only if a request has already waited for a
    /// while, because this object then has to stay in memory.
    /// </summary>
    public void OnProgress()
    {
        long soonMicros = shard.Deadline(shard.Options.OperationTimeoutMs - shard.Options.TickIntervalMs);
        if (shard.Gate.HolderOf(Promises.GateOf(Key)) is { IsParked: true } holder
            && holder.DeadlineMicros < soonMicros)
            OnArrived();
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

    /// <summary>Has the store count the memory of <see cref="Row"/> again.</summary>
    public void Recount()
    {
        shard.Store.Find(Key, null, out RecordView record, out _);
        shard.Store.LargeRows.Recount(record.Place);
    }

    /// <summary>The row cannot be loaded, so it counts as a corrupt record.</summary>
    public void OnUnreadable()
    {
        bool isNews = !IsDamaged;
        IsDamaged = true;
        DueMicros = 0;
        _trees?.DistrustLeases();
        if (isNews && shard.IsMemberOf(partition))
            shard.OnDamagedRecord(partition);
    }

    /// <summary>The row has been loaded after all, or replaced.</summary>
    public void ClearDamage()
    {
        IsDamaged = false;
        _trees?.Missing = null;
    }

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

    public bool TryView(PendingIo task, ChunkId id, out ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        FindOutcome found = shard.Store.Find(KeyOf(id), task.Finished, out RecordView record, out ColdRead? cold);
        bytes = found == FindOutcome.Found ? record.Row : default;
        wait = new PendingIoWait(cold);
        if (found == FindOutcome.Found && !Chunks.ContainsKey(id))
            Retain(id);
        else if (found is FindOutcome.NotFound or FindOutcome.Damaged && Chunks.Remove(id))
            DueMicros = 0;
        return found != FindOutcome.Cold;
    }

    public bool TryPut(PendingIo task, ChunkId id, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        wait = PendingIoWait.Later;
        if (!Chunks.ContainsKey(id))
        {
            RecordKey key = KeyOf(id);
            FindOutcome found = shard.Store.Find(key, task.Finished, out _, out ColdRead? cold);
            wait = new PendingIoWait(cold);
            if (found == FindOutcome.Cold || shard.Store.Put(key, RecordFlags.None, Unsigned128.One, bytes) != PutOutcome.Done)
                return false;
        }
        Retain(id);
        return true;
    }

    /// <summary>Returns false if the task must wait and ask again.</summary>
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
