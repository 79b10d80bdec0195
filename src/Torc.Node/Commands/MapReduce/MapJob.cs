using Torc.Core.Cells;
using Torc.Node.Jobs;
using Torc.Node.Parts;
using Torc.Scripts;
using Torc.Scripts.Mapping;
using Torc.Storage;

namespace Torc.Node.Commands.MapReduce;

/// <summary>
/// The map step over some partitions of a shard. A turn copies a range of rows; the script reads the copies outside of the turns,
/// so no event loop waits for it. The partial is the number of rows (u64), then the machine's output.
/// </summary>
internal sealed class MapJob : ShardJob
{
    /// <summary>A longer row is copied in a turn of its own.</summary>
    private const int ShortRowBytesMax = 8 << 10;

    private const int ShownKeyBytesMax = 100;

    /// <summary>Never given back to the pool: the script may still be reading it when the job is dropped.</summary>
    private readonly ByteWriter _copies = new();

    private readonly Queue<byte[]> _longKeys = [];
    private MapReduceCall _call = null!;
    private MapReduceMachine _machine = null!;
    private long _rows;

    public override bool Open()
    {
        if (MapReduceCall.TryRead(Arguments, Shard.Options, out MapReduceCall? call, out string? error))
            _call = call;
        else
            Fail(error);
        return Error is null;
    }

    public override IEnumerable<Wait> List(KeyListing keys) => ListRows(_call.Prefix, keys);

    public override IEnumerable<Wait> Compute(ByteWriter partial)
    {
        if (!_call.TryMakeMachine(null, (int)StableHash.Combine((ulong)WallMs, Partitions[0]), out MapReduceMachine? machine, out string? error))
        {
            Fail(error);
            yield break;
        }
        _machine = machine;
        foreach (Wait wait in Partitions.SelectMany(MapPartition))
            yield return wait;
        if (_rows > 0)
        {
            _machine.EndInput();
            foreach (Wait wait in RunScript())
                yield return wait;
        }
        partial.WriteInt64(_rows);
        partial.Write(_machine.Output);
    }

    private static MappedKind? KindOf(RowKind kind) => kind switch
    {
        RowKind.String => MappedKind.String,
        RowKind.Json => MappedKind.Json,
        RowKind.Hash => MappedKind.Hash,
        RowKind.SortedSet => MappedKind.SortedSet,
        RowKind.List => MappedKind.List,
        RowKind.Set => MappedKind.Set,
        _ => null,
    };

    private IEnumerable<Wait> MapPartition(ushort partition)
    {
        var walk = new RowWalk(Shard, Keyspace, partition, key => key.StartsWith(_call.Prefix), Visit);
        while (!walk.IsOver && Error is null)
        {
            if (walk.Step(Finished) is { } cold)
            {
                yield return cold;
                continue;
            }
            if (walk.MetDamage)
                FailForDamage();
            do
            {
                foreach (Wait wait in MapCopies())
                    yield return wait;
                if (!_longKeys.TryDequeue(out byte[]? key))
                    break;
                while (CopyLong(partition, key) is { } wait)
                    yield return wait;
            } while (Error is null);
        }
    }

    /// <summary>Waits at least once.</summary>
    private IEnumerable<Wait> MapCopies()
    {
        if (_copies.Length == 0)
            return [Wait.ForOthers];
        _machine.Feed(_copies.WrittenMemory);
        return RunScript();
    }

    private IEnumerable<Wait> RunScript()
    {
        MapReduceStep step = MapReduceStep.Paused;
        while (step == MapReduceStep.Paused)
            yield return Wait.Aside(() => step = _machine.Step());
        _copies.Clear();
        if (step == MapReduceStep.Failed)
            Fail(_call.ErrorOf(_machine));
    }

    private void Visit(ReadOnlySpan<byte> key, in RowView row)
    {
        if (WantedKind(row) is not { } kind)
            return;
        if (row.IsLoaded && row.Length <= ShortRowBytesMax)
            Copy(key, row, kind);
        else
            _longKeys.Enqueue(key.ToArray());
    }

    private MappedKind? WantedKind(in RowView row) => KindOf(row.Kind) is { } kind && kind == (_call.Kind ?? kind) && row.IsLive(WallMs) ? kind : null;

    /// <summary>Not null: the row has to be read from disk, or loaded from its parts, first.</summary>
    private Wait? CopyLong(ushort partition, byte[] name)
    {
        var key = new RecordKey(Keyspace, partition, name);
        FindOutcome outcome = Shard.Rows.Read(key, Finished, Shard.Outbox, out RowView row, out ColdRead? cold);
        if (outcome == FindOutcome.Cold)
            return new Wait(cold);
        if (outcome == FindOutcome.Damaged)
        {
            Shard.OnDamagedRecord(partition);
            FailForDamage();
        }
        if (Error is not null || WantedKind(row) is not { } kind)
            return null;
        if (row.Length > Math.Min(_call.MemoryBytesMax, Collections.WholeValue.BytesMax))
        {
            string limit = _call.MemoryBytesMax < Collections.WholeValue.BytesMax ? _call.MemoryLimit : $"{Collections.WholeValue.BytesMax} bytes (the most that is read at once)";
            Fail($"ERR the value of '{ArgumentText.Text(name.AsSpan(0, Math.Min(name.Length, ShownKeyBytesMax)))}' has more than {limit}: leave it out by the prefix or by TYPE");
        }
        else if (row.IsLoaded)
        {
            Copy(name, row, kind);
        }
        else
        {
            Shard.Parted.Load(key);
            return Wait.Later;
        }
        return null;
    }

    private void Copy(ReadOnlySpan<byte> key, in RowView row, MappedKind kind)
    {
        _rows++;
        if (kind is MappedKind.String or MappedKind.Json)
        {
            MappedRows.Begin(_copies, kind, key, 1);
            _copies.WriteBlob(row.Value);
            return;
        }
        var elements = new ElementReader(row, WallMs);
        MappedRows.Begin(_copies, kind, key, elements.Count() * (kind is MappedKind.Hash or MappedKind.SortedSet ? 2 : 1));
        while (elements.MoveNext())
        {
            _copies.WriteBlob(elements.Name);
            if (kind == MappedKind.Hash)
                _copies.WriteBlob(elements.Value);
            else if (kind == MappedKind.SortedSet)
                MappedRows.WriteScore(_copies, elements.Score);
        }
    }

    /// <summary>The client hears of it only where there is no other copy: otherwise this one has stopped counting, and the job goes there.</summary>
    private void FailForDamage() => Fail("DAMAGED a record cannot be read from disk and no other replica has it; torc inspect says what is wrong, writing the key again replaces it");
}
