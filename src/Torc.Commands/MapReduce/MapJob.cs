using Torc.Commands.Json;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Scripts;
using Torc.Scripts.Mapping;

namespace Torc.Commands.MapReduce;

/// <summary>
/// The map phase for some partitions of a shard. Each step copies a range of rows, and the script reads the copies on
/// another thread, so it never blocks an event loop. The partial result is the row count (u64) followed by the script's
/// output.
/// </summary>
internal sealed class MapJob : PrefixJob
{
    /// <summary>
    /// The copied rows. The buffer is never returned to the pool, because the script may still be reading it when the
    /// job is canceled.
    /// </summary>
    private readonly ByteWriter _copies = new();

    private MapReduceCall _call = null!;
    private MapReduceMachine _machine = null!;
    private long _rows;

    protected override byte[] Prefix => _call.Prefix;

    public override bool Open()
    {
        if (MapReduceCall.TryRead(Arguments, Shard.Options, out MapReduceCall? call, out string? error))
            _call = call;
        else
            Fail(error);
        return Error is null;
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        if (!_call.TryCreateInterpreter(null, (int)StableHash.Combine((ulong)WallMs, Partitions[0]), out MapReduceMachine? machine, out string? error))
        {
            Fail(error);
            yield break;
        }
        _machine = machine;
        foreach (PendingIoWait wait in ProcessAllRows())
            yield return wait;
        if (_rows > 0)
        {
            _machine.EndInput();
            foreach (PendingIoWait wait in RunScript())
                yield return wait;
        }
        partial.WriteInt64(_rows);
        partial.Write(_machine.Output);
    }

    private static MappedKind? KindOf(RowKind kind) => DataTypes.Find(kind)?.MapReduceKind;

    protected override IEnumerable<PendingIoWait> AfterStep()
    {
        if (_copies.Length == 0)
            return [PendingIoWait.Yield];
        _machine.Feed(_copies.WrittenMemory);
        return RunScript();
    }

    private IEnumerable<PendingIoWait> RunScript()
    {
        MapReduceStep step = MapReduceStep.Paused;
        while (step == MapReduceStep.Paused)
            yield return PendingIoWait.InBackground(() => step = _machine.Step());
        _copies.Clear();
        if (step == MapReduceStep.Failed)
            Fail(_call.ErrorOf(_machine));
    }

    protected override bool Wants(RowKind kind) => KindOf(kind) is { } mapped && mapped == (_call.Kind ?? mapped);

    protected override string? TooLargeError(long bytes) => bytes <= Math.Min(_call.MemoryBytesMax, FullValueLimit.BytesMax) ? null
        : "has more than "
            + (_call.MemoryBytesMax < FullValueLimit.BytesMax
                ? _call.MemoryLimitText
                : $"{FullValueLimit.BytesMax} bytes (the limit for one read)")
            + ": exclude it with a longer prefix or with TYPE";

    protected override void ProcessRow(ReadOnlySpan<byte> key, in RowView row)
    {
        int start = _copies.Length;
        try
        {
            Copy(key, row);
            _rows++;
        }
        catch (PageFaultException)
        {
            _copies.Truncate(start);
            throw;
        }
    }

    private void Copy(ReadOnlySpan<byte> key, in RowView row)
    {
        MappedKind kind = KindOf(row.Kind)!.Value;
        if (row.Kind == RowKind.JsonFragments)
        {
            using var text = new ByteWriter();
            FragmentedJsonType.WriteText(row, text);
            MappedRows.Begin(_copies, kind, key, 1);
            _copies.WriteBlob(text.Written);
            return;
        }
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
}
