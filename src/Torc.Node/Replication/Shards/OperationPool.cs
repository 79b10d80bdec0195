using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Reuses finished operations on keys, so that a request allocates nothing. An operation may be returned to the pool
/// only when none of its methods is on the stack and nothing will call it again. That is why its callers return it, and
/// not the operation itself.
/// </summary>
internal sealed class OperationPool(Shard shard)
{
    private const int FreeMax = 1024;

    /// <summary>Bulk loads keep up to <see cref="NodeOptions.PipelinedCommandsMax"/> small writes in flight.</summary>
    private const int FreeWritesMax = 4096;

    private readonly Stack<ReadOperation> _reads = new();
    private readonly Stack<WriteOperation> _writes = new();
    private readonly Stack<LocalUpdateOperation> _localUpdates = new(); // read-modify-writes without Paxos
    private readonly Stack<ReadModifyWriteOperation> _readModifyWrites = new();
    private readonly Stack<OneRoundOperation> _oneRounds = new(); // atomic updates in one round trip
    private readonly Stack<HoldOperation> _holds = new(); // reservations of keys for transactions
    private readonly Stack<ForwardOperation> _forwards = new();

    public ReadOperation TakeRead() =>
        _reads.TryPop(out ReadOperation? free) ? free : new ReadOperation(shard.For.Quorum);

    public WriteOperation TakeWrite() =>
        _writes.TryPop(out WriteOperation? free) ? free : new WriteOperation(shard.For.Quorum);

    public LocalUpdateOperation TakeLocalUpdate() =>
        _localUpdates.TryPop(out LocalUpdateOperation? free) ? free : new LocalUpdateOperation(shard.For.Quorum);

    public ReadModifyWriteOperation TakeReadModifyWrite() =>
        _readModifyWrites.TryPop(out ReadModifyWriteOperation? free)
            ? free
            : new ReadModifyWriteOperation(shard.For.Paxos);

    public OneRoundOperation TakeOneRound()
    {
        if (!_oneRounds.TryPop(out OneRoundOperation? free))
            return new OneRoundOperation(shard.For.Paxos);
        if (_oneRounds.TryPeek(out OneRoundOperation? next))
            CpuCache.Prefetch(next, OneRoundOperation.ObjectBytes);
        return free;
    }

    public HoldOperation TakeHold() =>
        _holds.TryPop(out HoldOperation? free) ? free : new HoldOperation(shard.For.Holds);

    public ForwardOperation TakeForward() =>
        _forwards.TryPop(out ForwardOperation? free) ? free : new(shard.For.Routing);

    /// <summary>
    /// Like <see cref="Return"/>, but also accepts a <see cref="ForwardOperation"/>. Call it once after a peer's reply.
    /// </summary>
    public void ReturnAnswered(Operation? operation)
    {
        if (operation is not ForwardOperation forward)
        {
            Return(operation);
        }
        else if (forward.IsReusable && _forwards.Count < FreeMax)
        {
            forward.Clear();
            _forwards.Push(forward);
        }
    }

    /// <summary>Returns an operation to the pool if it has ended, and otherwise does nothing. Idempotent.</summary>
    public void Return(Operation? operation)
    {
        if (operation is not KeyOperation { IsReusable: true, IsPooled: false } ended)
            return;
        ended.IsPooled = true;
        ended.TrimBuffers();
        switch (ended)
        {
            case ReadOperation read when _reads.Count < FreeMax:
                _reads.Push(read);
                break;
            case WriteOperation write when _writes.Count < FreeWritesMax:
                _writes.Push(write);
                break;
            case OneRoundOperation oneRound when _oneRounds.Count < FreeMax:
                _oneRounds.Push(oneRound);
                break;
            case LocalUpdateOperation modify when _localUpdates.Count < FreeMax:
                _localUpdates.Push(modify);
                break;
            case SupersededWriteOperation:
                break; // too rare to pool
            case HoldOperation hold:
                if (_holds.Count < FreeMax)
                    _holds.Push(hold);
                break;
            case ReadModifyWriteOperation atomicUpdate when _readModifyWrites.Count < FreeMax:
                _readModifyWrites.Push(atomicUpdate);
                break;
        }
    }
}
