using Torc.Core.Replication;

namespace Torc.Simulator.Checkers;

public enum OperationKind
{
    Read,

    /// <summary>Replaces the value, with or without a TTL (SET).</summary>
    Write,

    /// <summary>A write that takes place only when the key is absent (SET NX).</summary>
    WriteIfAbsent,

    /// <summary>Appends a unique token to the value, and keeps the TTL.</summary>
    Append,

    Delete,

    /// <summary>Sets the expiry time (PEXPIREAT), or removes it if the time is 0 (PERSIST).</summary>
    Expire,

    /// <summary>INCR. Only <see cref="OrderChecker"/> supports it.</summary>
    Increment,

    /// <summary>GETDEL. Only <see cref="OrderChecker"/> supports it.</summary>
    ReadAndDelete,

    /// <summary>
    /// A write to a collection. The operation's value is the command, such as "SADD a" (see
    /// <see cref="CollectionModel"/>). Only <see cref="OrderChecker"/> supports it.
    /// </summary>
    ChangeElement,

    /// <summary>
    /// A transaction on a group of keys. The operation's key is the name of the group (see
    /// <see cref="Torc.Simulator.Transactions.TransactionModel"/>).
    /// </summary>
    Transaction,
}

public enum OperationOutcome
{
    /// <summary>No reply has arrived yet. Checkers treat this like <see cref="Unknown"/>.</summary>
    Pending,

    Done,

    /// <summary>
    /// The command completed without an effect, as SET NX does on an existing key, or DEL on a missing key.
    /// </summary>
    NotApplied,

    /// <summary>The command failed with an error that guarantees that it had no effect.</summary>
    Refused,

    /// <summary>
    /// The command timed out or lost its connection. It may take effect at any time after its invocation, or never.
    /// </summary>
    Unknown,
}

/// <summary>
/// A client request and its outcome. Times are microseconds of simulation time, unaffected by clock faults.
/// </summary>
public sealed class Operation
{
    public required long Id { get; init; }

    /// <summary>The number of the client that sent the request.</summary>
    public int Observer { get; init; }

    public required string Key { get; init; }

    /// <summary>
    /// Whether this is a FLUSHDB. Its key is <see cref="EveryKey"/>, or a real key in the per-key deletes that
    /// <see cref="OnKey"/> derives from it.
    /// </summary>
    public bool IsFlush { get; init; }

    /// <summary>A placeholder key that stands for all keys in <see cref="FlushedKeyspace"/>.</summary>
    public const string EveryKey = "*";

    /// <summary>The database that clients occasionally flush. Database 0 is never flushed.</summary>
    public const int FlushedKeyspace = 1;

    /// <summary>
    /// Returns a key's database. Keys in the flushed database start with an uppercase letter, so that key names are
    /// unique across the history.
    /// </summary>
    public static int KeyspaceOf(string key) => char.IsAsciiLetterUpper(key[0]) ? FlushedKeyspace : 0;

    public required OperationKind Kind { get; init; }

    public ConsistencyLevel Level { get; init; } = ConsistencyLevel.Quorum;

    public required long InvokedMicros { get; init; }

    /// <summary>
    /// The time of the reply. It is <see cref="long.MaxValue"/> if the outcome is pending or unknown, so that the
    /// operation precedes no other.
    /// </summary>
    public long CompletedMicros { get; internal set; } = long.MaxValue;

    public OperationOutcome Outcome { get; internal set; } = OperationOutcome.Pending;

    /// <summary>
    /// For a write, the token that it stores (see <see cref="Tokens"/>). For a completed read, the result, or null for
    /// nil.
    /// </summary>
    public string? Value { get; set; }

    /// <summary>
    /// The result of a read-modify-write, such as the new number for INCR, the new length for APPEND, or the old value
    /// for GETDEL (null for nil).
    /// </summary>
    public string? Answer { get; set; }

    /// <summary>The key's expiry time in Unix milliseconds, or 0 for none.</summary>
    public long ExpiryMs { get; init; }

    /// <summary>
    /// Whether hints may have counted toward the write's quorum, so that the coordinator may be the only replica that
    /// has it.
    /// </summary>
    public bool MayBeHinted { get; set; }

    /// <summary>The earliest time at which the key's partition may have begun to move to other replicas.</summary>
    public long MovedMicros { get; set; } = long.MaxValue;

    /// <summary>
    /// The lowest replication factor that the key's partition had during the run. Only used if the partition moved.
    /// </summary>
    public int ReplicasMin { get; set; }

    /// <summary>Whether the partition may have begun to move before the operation completed.</summary>
    public bool MayHaveMoved => MovedMicros != long.MaxValue && CompletedMicros >= MovedMicros;

    public bool IsMutation => Kind != OperationKind.Read;

    public bool WritesValue => Kind is OperationKind.Write or OperationKind.WriteIfAbsent or OperationKind.Append;

    /// <summary>Whether the operation may have changed the key, or may still do so.</summary>
    public bool MayHaveApplied => IsMutation && Outcome is OperationOutcome.Done or OperationOutcome.Unknown or OperationOutcome.Pending;

    /// <summary>Returns this flush as a delete of the other operation's key.</summary>
    internal Operation OnKey(Operation other) => new()
    {
        Id = Id,
        Observer = Observer,
        Key = other.Key,
        IsFlush = true,
        Kind = OperationKind.Delete,
        Level = Level,
        InvokedMicros = InvokedMicros,
        CompletedMicros = CompletedMicros,
        Outcome = Outcome,
        MovedMicros = other.MovedMicros,
        ReplicasMin = other.ReplicasMin,
    };

    /// <summary>
    /// Returns whether this operation must take effect before the other: either it completed before the other began, or
    /// it was sent earlier on the same connection and got a reply. Pipelined commands on a key run in order.
    /// </summary>
    public bool Precedes(Operation other) => CompletedMicros < other.InvokedMicros || (CompletedMicros != long.MaxValue && IsBeforeInPipeline(other));

    /// <summary>
    /// Returns whether the same client sent this operation before the other. A client sends its next pipeline only
    /// after all replies have arrived, or on a new connection.
    /// </summary>
    public bool IsBeforeInPipeline(Operation other) => Observer == other.Observer && Id < other.Id;

    public override string ToString()
    {
        string span = CompletedMicros == long.MaxValue ? $"[{InvokedMicros}, ...)" : $"[{InvokedMicros}, {CompletedMicros}]";
        string deadline = ExpiryMs == 0 ? "" : $" deadline {ExpiryMs}";
        return $"#{Id} {span} observer {Observer} {Kind} {Key} {Level} {Outcome} '{Tokens.Shorten(Value)}'{deadline}";
    }
}
