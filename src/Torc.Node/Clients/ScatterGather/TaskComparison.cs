// Runs one assignment of a ScatterGatherQuery at its consistency level. One replica, the worker, computes the result,
// and the others, the witnesses, only confirm that they have the same data. Each round queries them in parallel.
//
//   ComputeAndMark   The worker computes the result, and all replicas return digests ("marks") of their data. If
//                    the digests agree, the result is accepted. This is the usual case, with one round trip.
//   Roots            Compares the Merkle roots of the partitions that differed, at most twice. Writes that were
//                    in flight have arrived by then.
//   List, Mend       For the partitions that still differ, a few at a time, the replicas list their keys, and the
//                    worker repairs the differing keys by reading them at the consistency level.
//   Compute          Computes again without comparing, because the worker now has every write that had been
//                    acknowledged at that level when the query began.
//
// A partition is settled once the worker is seen to have the witnesses' data, at any time after the query began.
// Replicas never go back to older data, so it stays settled.

namespace Torc.Node.Clients.ScatterGather;

internal sealed class TaskComparison(ScatterGatherQuery gather, TaskAssignment piece)
{
    private const int ProbesMax = 2;

    /// <summary>
    /// The number of partitions listed per round. It is small because the listings are compared without yielding.
    /// </summary>
    private const int ListedMax = 2;

    private readonly List<(TaskLocation Place, TaskReply Answer)> _witnessed = [];
    private ushort[] _unsettled = piece.Worker.Partitions;
    private TaskPurpose _purpose;
    private TaskReply? _worked;
    private int _awaited, _probes;

    public TaskAssignment Assignment => piece;

    /// <summary>
    /// When the worker replied in this round, or null unless only the witnesses' digests are outstanding.
    /// </summary>
    public long? WorkedMicros { get; private set; }

    public void Start(bool comparesFirst)
    {
        if (piece.Witnesses.Length == 0)
            Ask(TaskPurpose.Compute, null, _unsettled);
        else if (comparesFirst)
            Ask(TaskPurpose.Roots, TaskPurpose.Roots, _unsettled);
        else
            Ask(TaskPurpose.ComputeAndMark, TaskPurpose.Mark, _unsettled);
    }

    public void OnDone(TaskLocation place, TaskReply answer, long nowMicros)
    {
        if (place.Node == piece.Worker.Node)
            (_worked, WorkedMicros) = (answer, _purpose == TaskPurpose.List ? null : nowMicros);
        else if (!place.IsNewcomer)
            _witnessed.Add((place, answer));
        if (--_awaited > 0)
            return;
        if (_purpose is TaskPurpose.ComputeAndMark or TaskPurpose.Roots)
            _unsettled = Differing();
        if (_purpose == TaskPurpose.Compute || (_purpose == TaskPurpose.ComputeAndMark && _unsettled.Length == 0))
            gather.OnComputed(this, _worked!.Payload);
        else if (_purpose != TaskPurpose.List || !TryRepair())
            Settle();
    }

    private void Settle()
    {
        if (_unsettled.Length == 0)
            Ask(TaskPurpose.Compute, null, piece.Worker.Partitions);
        else if (_probes++ < ProbesMax)
            Ask(TaskPurpose.Roots, TaskPurpose.Roots, _unsettled);
        else
            Ask(TaskPurpose.List, TaskPurpose.List, [.. _unsettled.Take(ListedMax)]);
    }

    /// <summary>
    /// Asks the worker to repair the keys on which the listings differ. Returns false if there are none.
    /// </summary>
    private bool TryRepair()
    {
        ushort[] listed = [.. _unsettled.Take(ListedMax)];
        _unsettled = _unsettled[listed.Length..];
        using var keys = new ByteWriter();
        HashSet<ulong> written = [];
        foreach ((TaskLocation place, TaskReply answer) in _witnessed)
            KeyListing.WriteDiffering(_worked!.Payload.Span, answer.Payload.Span, place.Partitions, written, keys);
        if (keys.Length > 0)
            Ask(TaskPurpose.Mend, null, listed, keys.WrittenMemory);
        return keys.Length > 0;
    }

    private ushort[] Differing()
    {
        SortedSet<ushort>? differing = null;
        TaskDigests? own = null;
        foreach ((TaskLocation place, TaskReply answer) in _witnessed)
        {
            if (TaskDigests.AreSameDigests(_worked!.Digests.Span, answer.Digests.Span))
                continue;
            own ??= new TaskDigests(_worked.Digests.Span);
            var others = new TaskDigests(answer.Digests.Span);
            foreach (ushort partition in place.Partitions)
            {
                if (!own.Agree(others, partition))
                    (differing ??= []).Add(partition);
            }
        }
        return differing is null ? [] : [.. differing];
    }

    private void Ask(TaskPurpose purpose, TaskPurpose? ofWitnesses, ushort[] partitions, ReadOnlyMemory<byte> keys = default)
    {
        bool isFirst = _purpose == 0, areAll = partitions.Length == piece.Worker.Partitions.Length;
        (_purpose, _worked, WorkedMicros, _awaited) = (purpose, null, null, 1);
        _witnessed.Clear();
        // Send to the witnesses first, so that they run in parallel with a worker on this node.
        foreach (TaskLocation witness in ofWitnesses is null ? [] : piece.Witnesses)
        {
            TaskLocation place = areAll ? witness : witness with { Partitions = [.. witness.Partitions.Intersect(partitions)] };
            if (place.Partitions.Length == 0 || (place.IsNewcomer && !isFirst))
                continue;
            _awaited++;
            gather.Ask(this, place, place.IsNewcomer ? TaskPurpose.Confirm : ofWitnesses!.Value, default);
        }
        gather.Ask(this, areAll ? piece.Worker : piece.Worker with { Partitions = partitions }, purpose, keys);
    }
}
