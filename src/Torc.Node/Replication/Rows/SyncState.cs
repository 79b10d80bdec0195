// Records which of a shard's replicas are in sync, and which may lack acknowledged writes and must not count toward a
// consistency level. CatchUp brings the latter back in sync.
//
// A run is one lifetime of the process, from start to exit. One unreplicated record holds the durability (fsync)
// setting of the run that wrote it, one bit for each in-sync partition, and the history of recent runs (LogRuns). The
// next run trusts those bits only if the log is proved complete: recovery found it intact, and the previous run stopped
// cleanly, synced every write, or left a WrittenMark that the log reaches. Otherwise every partition must catch up.
// Using one record ensures that a crash cannot pair one run's bits with another run's setting or mark.
//
// A node advertises its run and log offset to its peers, which later compare them with its history to detect a
// rolled-back disk.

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
        ProcessRuns = new LogRuns(run);
        Flags = new bool[partitionCount];
        LocallyInSyncFlags = new bool[partitionCount];
        _wasInSync = new bool[partitionCount];
    }

    /// <summary>
    /// The in-sync flag of each partition of the cluster. Other threads may read it, because the array is updated in
    /// place and never replaced.
    /// </summary>
    public bool[] Flags { get; }

    /// <summary>
    /// The flags of replicas that are in sync only within their data center, and so count only toward the local
    /// consistency levels. These flags are not stored.
    /// </summary>
    public bool[] LocallyInSyncFlags { get; }

    /// <summary>The current process run, and the earlier runs recorded in the log.</summary>
    public LogRuns ProcessRuns { get; private set; }

    /// <summary>
    /// The log offset that must be durable before this run is advertised to peers, or <see cref="long.MaxValue"/> until
    /// the record has been appended. Thread-safe.
    /// </summary>
    public long RunsEndOffset => Volatile.Read(ref _runsEndOffset);

    /// <summary>
    /// Marks this run as advertised once a peer is up. The mark is logged before the peer learns the log's position, so
    /// a run without it is unknown to all peers, and can be dropped from the history.
    /// </summary>
    public void OnTick(ClusterView view)
    {
        for (int index = 0; !_isAdvertised && index < view.Peers.Length; index++)
        {
            _isAdvertised = view.Peers[index].IsUp && view.Peers[index].Node.Id != view.Self;
            _unsaved |= _isAdvertised;
        }
    }

    /// <summary>
    /// Determines from the previous run's log which replicas are still in sync. The caller must save and flush the
    /// result before it serves.
    /// </summary>
    public static SyncState Open(
        ShardStore store, IDisk disk, Durability durability, int partitionCount, RecoveryReport report,
        ulong incarnation)
    {
        var state = new SyncState(store, durability, partitionCount, new LogRun(incarnation, report.EndOffset));
        bool known = state.TryLoad(disk, report, out Durability previous, out ulong? writer, out bool[]? inSync);
        bool proved = (report.LogProvedComplete && (report.CleanStop || previous == Durability.Always))
            || (writer is { } run && report.HasAllWritesOf(run));
        if (known && proved)
            inSync!.CopyTo(state.Flags, 0);
        state.IsLogProvedComplete = known && proved;
        // An undamaged log is complete up to some point in time, even if its tail is lost.
        if (known && report.Damages.Count == 0)
            inSync!.CopyTo(state._wasInSync, 0);
        return state;
    }

    /// <summary>
    /// Writes the record into a new log that is copied from existing logs. If those may have lost writes, the record
    /// stores the weakest durability setting, so that the next start does not trust the copy either.
    /// </summary>
    public static void Write(LogBuilder log, bool[] flags, bool isProved, LogRuns runs)
    {
        using var row = new ByteWriter();
        Encode(row, isProved ? Durability.Always : Durability.OperatingSystem, flags, runs, isAdvertised: false);
        log.AddMetadata(Key, row.Written);
    }

    /// <summary>Whether the log is proved complete, so that replicas that were in sync at its end still are.</summary>
    public bool IsLogProvedComplete { get; private set; }

    /// <summary>
    /// Returns whether the replica was in sync at some point of the previous run, and the log is intact up to that
    /// point.
    /// </summary>
    public bool LacksOnlyLogTail(int partition) => _wasInSync[partition];

    public bool IsInSync(int partition) => Flags[partition];

    public void SetInSync(int partition, bool inSync)
    {
        if (Flags[partition] == inSync)
            return;
        Flags[partition] = inSync;
        _unsaved = true;
    }

    /// <summary>
    /// Appends the record if it has changed. The shard calls this after each batch of inputs, so a write that the log
    /// refuses is retried.
    /// </summary>
    public void Save(ShardForRows shard)
    {
        if (_unsaved && !_isParked)
            Save(shard, _finished);
    }

    public void Resume(ColdRead? finished)
    {
        _isParked = false;
        _finished = finished;
    }

    private void Save(ShardCore shard, ColdRead? finished)
    {
        // The store requires a Find of the key before a Put.
        FindOutcome found = _store.Find(Key, finished, out _, out ColdRead? cold);
        _finished = null;
        if (found == FindOutcome.Cold)
        {
            _isParked = true;
            shard.Park(this, cold);
            return;
        }
        using var row = new ByteWriter();
        Encode(row, _durability, Flags.AsSpan(0, shard.ClusterPartitionCount), ProcessRuns, _isAdvertised);
        _unsaved = _store.PutMetadata(Key, row.Written) != PutOutcome.Done;
        shard.Outbox.RequireDurable(_store.AppendedOffset);
        if (!_unsaved && _isAdvertised && _runsEndOffset == long.MaxValue)
            Volatile.Write(ref _runsEndOffset, _store.AppendedOffset);
    }

    public static RecordKey Key => new(KeyspaceSettings.LocalId, 0, RecordName);

    /// <summary>
    /// Reads the record. <c>writer</c> is the incarnation of the run that wrote it, or null if a later run has opened
    /// the log. That run's records could reach the writer's mark although the writer's last records are lost.
    /// </summary>
    private bool TryLoad(
        IDisk disk, RecoveryReport report, out Durability durability, out ulong? writer,
        [NotNullWhen(true)] out bool[]? inSync)
    {
        durability = default;
        writer = null;
        inSync = null;
        // Keep the disk read for the first Save, which must finish synchronously because the host may start serving
        // right after it.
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
        bool wasAdvertised = format == FormatVersion && row.ReadByte() != 0;
        if (!row.IsFullyRead || runs.Length > LogRuns.CountMax || format is not (FormatVersion or FormatWithoutRuns))
            return false;
        writer = runs is [.., LogRun newest] && record.EndOffset > report.PreviousRunOffset ? newest.Incarnation : null;
        inSync = new bool[Flags.Length];
        for (int i = 0; i < inSync.Length; i++)
            inSync[i] = (bits[i / 8] & 1 << i % 8) != 0;
        if (runs.Length > 0)
            ProcessRuns = wasAdvertised
                ? new LogRuns(runs).Append(ProcessRuns.Newest)
                : new LogRuns(runs).ReplaceNewest(ProcessRuns.Newest.Incarnation);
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
