// Records which of a shard's replicas are in sync, and which may lack acknowledged writes and must not count toward a
// consistency level. CatchUp brings the latter back in sync.
//
// One record in the local keyspace holds the durability setting of the process run that wrote it, one bit for each
// in-sync partition, and the runs that the log has had (LogRuns). It is a single record so that it changes atomically:
// a crash during the update leaves the old run's flags, which are judged by the old run's durability. Without that
// record, or without proof that the log is complete, no partition is in sync until it has caught up.

using System.Diagnostics.CodeAnalysis;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Rows;

internal sealed class SyncState : IResumable
{
    private const byte FormatVersion = 2;
    private const byte FormatWithoutRuns = 1;
    private static readonly byte[] RecordName = "completeness"u8.ToArray();
    private readonly ShardStore _store;
    private readonly Durability _durability;
    private readonly bool[] _wasInSync;
    private bool _unsaved = true;
    private bool _isAdvertised;
    private long _runsEndOffset = long.MaxValue;
    private bool _isParked;
    private ColdRead? _finished;

    private SyncState(ShardStore store, Durability durability, int partitionCount, LogRun run)
    {
        _store = store;
        _durability = durability;
        Runs = new LogRuns(run);
        Flags = new bool[partitionCount];
        LocalFlags = new bool[partitionCount];
        _wasInSync = new bool[partitionCount];
    }

    /// <summary>
    /// One flag per partition of the cluster. Other threads may look at it: the array stays, its bools change.
    /// </summary>
    public bool[] Flags { get; }

    /// <summary>The same for replicas that count only toward the local levels. These flags are not stored.</summary>
    public bool[] LocalFlags { get; }

    /// <summary>This run and those before it, of which the log that it found knows.</summary>
    public LogRuns Runs { get; private set; }

    /// <summary>
    /// Where the record ends in the log by which peers may be told of this run; before it was appended the greatest
    /// number. Read by other threads.
    /// </summary>
    public long RunsEndOffset => Volatile.Read(ref _runsEndOffset);

    /// <summary>
    /// When there is a peer to tell how far the log has come, it is told once the log says so: a run that told nobody
    /// leaves no trace there.
    /// </summary>
    public void OnTick(ClusterView view)
    {
        for (int index = 0; !_isAdvertised && index < view.Peers.Length; index++)
        {
            _isAdvertised = view.Peers[index].IsUp && view.Peers[index].Node.Id != view.Self;
            _unsaved |= _isAdvertised;
        }
    }

    /// <summary>Judges what the last run left. The caller saves and flushes before it serves.</summary>
    public static SyncState Open(ShardStore store, IDisk disk, Durability durability, int partitionCount, RecoveryReport report, ulong incarnation)
    {
        var completeness = new SyncState(store, durability, partitionCount, new LogRun(incarnation, report.EndOffset));
        bool known = completeness.TryLoad(disk, out Durability previous, out bool[]? complete);
        bool proved = report.Damages.Count == 0 && report.LogProvedComplete && (report.CleanStop || previous == Durability.Always);
        if (known && proved)
            complete!.CopyTo(completeness.Flags, 0);
        completeness.IsProved = known && proved;
        // Without damage what is left of the log is all up to some moment.
        if (known && report.Damages.Count == 0)
            complete!.CopyTo(completeness._wasInSync, 0);
        return completeness;
    }

    /// <summary>
    /// Writes the record of a copied log. If the originals were not proved complete, it names a durability that proves
    /// nothing, so the next start treats the copy as it would have treated them.
    /// </summary>
    public static void Write(LogBuilder log, bool[] flags, bool isProved, LogRuns runs)
    {
        using var row = new ByteWriter();
        Encode(row, isProved ? Durability.Always : Durability.OperatingSystem, flags, runs, isAdvertised: false);
        log.AddOwn(Key, row.Written);
    }

    /// <summary>The log proved that it is whole, and copies that counted at its end do.</summary>
    public bool IsProved { get; private set; }

    /// <summary>
    /// The copy was complete at some moment of the last run, and nothing is missing that was in its log then.
    /// </summary>
    public bool LacksOnlyLogTail(int partition) => _wasInSync[partition];

    public bool IsInSync(int partition) => Flags[partition];

    public void Set(int partition, bool complete)
    {
        if (Flags[partition] == complete)
            return;
        Flags[partition] = complete;
        _unsaved = true;
    }

    /// <summary>
    /// Appends the record when something changed; called at the end of a turn. Tried again next turn when the log takes
    /// nothing now.
    /// </summary>
    public void Save(Shard shard)
    {
        if (_unsaved && !_isParked)
            Save(shard, _finished);
    }

    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        _finished = finished;
    }

    private void Save(Shard shard, ColdRead? finished)
    {
        // The store wants a key found before it is put.
        FindOutcome found = _store.Find(Key, finished, out _, out ColdRead? cold);
        _finished = null;
        if (found == FindOutcome.Cold)
        {
            _isParked = true;
            shard.Park(this, cold);
            return;
        }
        using var row = new ByteWriter();
        Encode(row, _durability, Flags.AsSpan(0, shard.ClusterPartitionCount), Runs, _isAdvertised);
        _unsaved = _store.PutOwn(Key, row.Written) != PutOutcome.Done;
        shard.Outbox.Observe(_store.AppendedOffset);
        if (!_unsaved && _isAdvertised && _runsEndOffset == long.MaxValue)
            Volatile.Write(ref _runsEndOffset, _store.AppendedOffset);
    }

    public static RecordKey Key => new(KeyspaceSettings.LocalId, 0, RecordName);

    private bool TryLoad(IDisk disk, out Durability durability, [NotNullWhen(true)] out bool[]? complete)
    {
        durability = default;
        complete = null;
        // What was read is kept for the first Save: that must not wait for the disk, because the host may serve after
        // it.
        FindOutcome outcome = ShardRecovery.Find(_store, disk, Key, out RecordView record, out _finished);
        if (outcome != FindOutcome.Found)
            return false;
        var row = new ByteReader(record.Row);
        byte format = row.ReadByte();
        durability = (Durability)row.ReadByte();
        ReadOnlySpan<byte> bits = row.Take((Flags.Length + 7) / 8);
        var runs = new LogRun[format == FormatVersion ? row.ReadByte() : 0];
        for (int index = 0; index < runs.Length; index++)
            runs[index] = LogRun.Decode(ref row);
        bool wasTold = format == FormatVersion && row.ReadByte() != 0;
        if (!row.Complete || runs.Length > LogRuns.CountMax || format is not (FormatVersion or FormatWithoutRuns))
            return false;
        complete = new bool[Flags.Length];
        for (int i = 0; i < complete.Length; i++)
            complete[i] = (bits[i / 8] & 1 << i % 8) != 0;
        if (runs.Length > 0)
            Runs = wasTold ? new LogRuns(runs).Then(Runs.Newest) : new LogRuns(runs).Instead(Runs.Newest.Incarnation);
        return true;
    }

    private static void Encode(
        ByteWriter row, Durability durability, ReadOnlySpan<bool> flags, LogRuns runs, bool isAdvertised)
    {
        row.WriteByte(FormatVersion);
        row.WriteByte((byte)durability);
        for (int first = 0; first < flags.Length; first += 8)
        {
            int bits = 0;
            for (int i = first; i < Math.Min(first + 8, flags.Length); i++)
                bits |= flags[i] ? 1 << i % 8 : 0;
            row.WriteByte((byte)bits);
        }
        row.WriteByte((byte)(runs.Earlier.Length + 1));
        foreach (LogRun run in runs.Earlier)
            run.Encode(row);
        runs.Newest.Encode(row);
        row.WriteByte(isAdvertised ? (byte)1 : (byte)0);
    }
}
