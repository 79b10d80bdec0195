using Torc.Base;
using Torc.Core.Replication;

namespace Torc.Simulator.Checkers;

/// <summary>
/// All client operations of a run, in the order of their invocation, and the quorum arithmetic that the checkers apply
/// to them. An operation with no reply or an unknown outcome never completes, because it may take effect at any later
/// time.
/// </summary>
public sealed class History(int replicationFactor, long epochWallMs)
{
    private readonly List<Operation> _operations = [];
    private readonly List<Operation> _flushes = [];
    private readonly Dictionary<long, Operation> _byId = [];

    public int ReplicationFactor => replicationFactor;

    /// <summary>All operations except FLUSHDB.</summary>
    public IReadOnlyList<Operation> Operations => _operations;

    /// <summary>
    /// The FLUSHDB operations. A flush is not atomic, so <see cref="ByKey"/> treats it as a separate delete of each key
    /// in its database.
    /// </summary>
    public IReadOnlyList<Operation> Flushes => _flushes;

    /// <summary>
    /// The largest error of any machine's wall clock in this run, which is the tolerance for expiry times.
    /// </summary>
    public long ClockErrorMsMax { get; set; }

    public TimeDoubts TimeDoubts { get; } = new();

    public DataLossLog Losses { get; } = new();

    public long NextId => _operations.Count + _flushes.Count + 1;

    public Operation Invoke(Operation operation)
    {
        Check.That(_byId.TryAdd(operation.Id, operation));
        List<Operation> kind = operation.IsFlush ? _flushes : _operations;
        Check.That(kind.Count == 0 || kind[^1].InvokedMicros <= operation.InvokedMicros);
        kind.Add(operation);
        return operation;
    }

    /// <summary>Records an operation's outcome.</summary>
    public static void Complete(Operation operation, OperationOutcome outcome, long atMicros)
    {
        Check.That(operation.Outcome == OperationOutcome.Pending && outcome != OperationOutcome.Pending);
        Check.That(atMicros >= operation.InvokedMicros);
        operation.Outcome = outcome;
        if (outcome != OperationOutcome.Unknown)
            operation.CompletedMicros = atMicros;
    }

    /// <summary>Records the reply to a read: a value, or null for nil.</summary>
    public static void CompleteRead(Operation operation, string? value, long atMicros)
    {
        Check.That(operation.Kind == OperationKind.Read);
        operation.Value = value;
        Complete(operation, OperationOutcome.Done, atMicros);
    }

    public Operation? Find(long id) => _byId.GetValueOrDefault(id);

    /// <summary>Converts a simulation time to the time that a correct wall clock would show.</summary>
    public long WallMsAt(long micros) => epochWallMs + micros / Instant.MicrosPerMs;

    /// <summary>
    /// Returns the replication factor to assume when checking an operation. A partition move can change the real
    /// factor, so after a move the checkers use a nominal three replicas. Each consistency level then stands for one, a
    /// majority or all of them (<see cref="RequiredWhenMoved"/>), which holds for any replica set.
    /// </summary>
    public int ReplicaCount(Operation last) => last.MayHaveMoved ? ReplicasWhenMoved : replicationFactor;

    /// <summary>
    /// Returns the number of replicas that certainly took part in an operation at this level. A local level counts as
    /// one, because data centers are not tracked. This safely underestimates the overlap between operations.
    /// </summary>
    public int Required(ConsistencyLevel level) => Levels.IsLocal(level) ? 1 : Levels.Required(level, replicationFactor);

    /// <summary>
    /// Returns the number of replicas for a level, or the nominal number if the partition may have moved before
    /// <paramref name="last"/> completed.
    /// </summary>
    public int Required(ConsistencyLevel level, Operation last) => last.MayHaveMoved ? RequiredWhenMoved(level) : Required(level);

    /// <summary>Returns the number of replicas that a read-modify-write at this level certainly reads.</summary>
    public int RequiredForUpdateRead(ConsistencyLevel level, Operation last) => Levels.IsLocal(level) ? 1 : Required(ConsistencyLevel.Quorum, last);

    /// <summary>The time by which all hinted writes had been delivered to their replicas.</summary>
    public long HintsDeliveredMicros { get; set; } = long.MaxValue;

    /// <summary>
    /// Returns the number of replicas that certainly store an acknowledged mutation. If hints may have counted toward
    /// its quorum, only the coordinator is certain. After a partition move, a mutation that only a minority stored may
    /// be on no replica, because new replicas copy from a majority.
    /// </summary>
    public int Holders(Operation mutation, Operation last) => mutation.MayBeHinted ? HoldersAfterMove(1, last) : HoldersAfterMove(Required(mutation.Level, last), last);

    /// <summary>
    /// Returns the number of replicas that store a mutation when a read begins, including delivered hints.
    /// </summary>
    public int HoldersFor(Operation mutation, Operation read) =>
        read.InvokedMicros > HintsDeliveredMicros ? HoldersAfterMove(Required(mutation.Level, read), read) : Holders(mutation, read);

    /// <summary>
    /// Returns the number of replicas that provably store the evidence's mutation at the time of
    /// <paramref name="last"/>.
    /// </summary>
    public int HoldersOf(Evidence evidence, Operation last) =>
        evidence.SeenBy is null ? Holders(evidence.Mutation, last) : HoldersAfterMove(Required(evidence.SeenBy.Level, last), last);

    /// <summary>
    /// Returns the number of replicas that an operation certainly reads. A read-modify-write reads at most a majority,
    /// whatever its level. After a partition move, a read below a majority counts as zero, because a former replica
    /// that is cut off may answer it from its own stale data.
    /// </summary>
    public int ReplicasRead(Operation read)
    {
        int required = Required(read.Level, read);
        if (read.Kind != OperationKind.Read)
            return Math.Min(required, RequiredForUpdateRead(read.Level, read));
        return read.MayHaveMoved && required < MajorityWhenMoved ? 0 : required;
    }

    /// <summary>
    /// Returns whether simultaneous data losses may have destroyed a mutation that <paramref name="holders"/> replicas
    /// stored.
    /// </summary>
    public bool LossExcuses(int holders, Operation mutation, Operation last) => LossExcuses(holders, mutation, last, last.CompletedMicros);

    /// <summary>Like the other overload, but considers only losses up to <paramref name="untilMicros"/>.</summary>
    public bool LossExcuses(int holders, Operation mutation, Operation last, long untilMicros)
    {
        int lost = !last.MayHaveMoved || holders < MajorityWhenMoved ? holders
            : holders < ReplicasWhenMoved ? last.ReplicasMin / 2 + 1 : last.ReplicasMin;
        return Losses.Excuses(lost, mutation.InvokedMicros, untilMicros);
    }

    private const int ReplicasWhenMoved = 3;
    private const int MajorityWhenMoved = 2;

    private static int HoldersAfterMove(int replicas, Operation last) => last.MayHaveMoved && replicas < MajorityWhenMoved ? 0 : replicas;

    /// <summary>
    /// Maps a level to all, a majority or one of the three nominal replicas. A level that is a majority only for some
    /// replication factors counts as one.
    /// </summary>
    private static int RequiredWhenMoved(ConsistencyLevel level) => level switch
    {
        ConsistencyLevel.All => ReplicasWhenMoved,
        ConsistencyLevel.Quorum or ConsistencyLevel.EachQuorum => MajorityWhenMoved,
        _ => 1,
    };

    /// <summary>Returns the history of each key, sorted by key.</summary>
    public IEnumerable<KeyHistory> ByKey() =>
        _operations.GroupBy(operation => operation.Key, StringComparer.Ordinal)
            .OrderBy(group => group.Key, StringComparer.Ordinal)
            .Select(group => new KeyHistory(this, group.Key, WithFlushes([.. group])));

    /// <summary>The operations on one key, flushes included.</summary>
    public IEnumerable<Operation> On(string key) => WithFlushes([.. _operations.Where(operation => operation.Key == key)]);

    /// <summary>
    /// Adds flushes, as deletes, to a key's operations. Skips flushes that ended before the key's first use or began
    /// after its last, because they cannot affect any reply.
    /// </summary>
    private IEnumerable<Operation> WithFlushes(IReadOnlyList<Operation> operations)
    {
        if (operations.Count == 0 || Operation.KeyspaceOf(operations[0].Key) != Operation.FlushedKeyspace)
            return operations;
        long first = operations[0].InvokedMicros, last = operations.Max(static operation => operation.CompletedMicros);
        return operations
            .Concat(_flushes.Where(flush => flush.CompletedMicros >= first && flush.InvokedMicros <= last).Select(flush => flush.OnKey(operations[0])))
            .OrderBy(static operation => operation.InvokedMicros);
    }
}
