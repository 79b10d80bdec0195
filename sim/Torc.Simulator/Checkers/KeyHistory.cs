using Torc.Core.Replication;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A completed read that returned a value, and the writes that the value consists of, in order. Each write stores a
/// unique token that identifies it.
/// </summary>
public sealed record ObservedRead(Operation Read, IReadOnlyList<Operation> Writers)
{
    /// <summary>The last write that contributed to the value.</summary>
    public Operation LastWriter => Writers[^1];
}

/// <summary>
/// Proof that, from a given time on, at least <see cref="History.HoldersOf"/> replicas store a mutation or a newer one.
/// Either the mutation was acknowledged, or a quorum read returned it, which implies read repair before the reply.
/// </summary>
public sealed record Evidence(Operation Mutation, long SinceMicros, Operation? SeenBy)
{
    /// <summary>
    /// Returns whether the evidence existed before the read began. Pipeline order counts only for writes, because
    /// pipelined reads may run concurrently, so a later read need not see what an earlier read saw.
    /// </summary>
    public bool IsBefore(Operation read) => SinceMicros < read.InvokedMicros || (SeenBy is null && Mutation.Precedes(read));

    public override string ToString() => SeenBy is null ? $"{Mutation} was acknowledged" : $"{Mutation} was returned by {SeenBy}";
}

/// <summary>
/// The operations on one key, and what they prove about its replicas. Two mutations count as ordered only if one
/// precedes the other and their replica sets must have overlapped. Otherwise either may have won.
/// </summary>
public sealed class KeyHistory
{
    private readonly History _history;
    private readonly List<Operation> _mutations = [];
    private readonly List<ObservedRead> _reads = [];
    private readonly List<Operation> _absences = [];
    private readonly List<Evidence> _evidence = [];
    private readonly List<Violation> _phantoms = [];

    /// <summary>
    /// For each entry of the sorted evidence, the latest invocation time among that entry and all earlier entries. It
    /// lets a backward search stop early.
    /// </summary>
    private readonly List<long> _invokedMax = [];

    public KeyHistory(History history, string key, IEnumerable<Operation> operations)
    {
        _history = history;
        Key = key;
        foreach (Operation operation in operations)
        {
            if (operation.IsMutation)
                _mutations.Add(operation);
            else if (operation.Outcome == OperationOutcome.Done)
                ReadWriters(operation);
            if (SawNothing(operation))
                _absences.Add(operation);
        }
        CollectEvidence();
    }

    public string Key { get; }

    public IReadOnlyList<Operation> Mutations => _mutations;

    /// <summary>The reads that returned a value which the clients' writes could have produced.</summary>
    public IReadOnlyList<ObservedRead> Reads => _reads;

    /// <summary>
    /// The operations that found the key absent: a read that returned nil, a successful SET NX, or a DEL or EXPIRE that
    /// returned 0.
    /// </summary>
    public IReadOnlyList<Operation> Absences => _absences;

    public IReadOnlyList<Evidence> Evidence => _evidence;

    /// <summary>Violations for reads that returned a value which no client could have written.</summary>
    public IReadOnlyList<Violation> Phantoms => _phantoms;

    /// <summary>
    /// Finds evidence of a mutation that the read must have seen, and that supersedes <paramref name="candidate"/>. A
    /// null candidate stands for the key's initial absence. Only mutations that match <paramref name="filter"/> are
    /// considered. Returns null if there is no such evidence.
    /// </summary>
    public Evidence? FindSuperseding(Operation? candidate, Operation read, Func<Operation, bool> filter)
    {
        int readRequired = _history.ReplicasRead(read);
        long from = candidate?.InvokedMicros ?? long.MinValue;
        for (int index = _evidence.Count - 1; index >= 0 && _invokedMax[index] >= from; index--)
        {
            Evidence evidence = _evidence[index];
            Operation mutation = evidence.Mutation;
            if (!evidence.IsBefore(read) || ReferenceEquals(mutation, candidate) || !filter(mutation))
                continue;
            int holders = evidence.SeenBy is null ? _history.HoldersFor(mutation, read) : _history.HoldersOf(evidence, read);
            if (holders + readRequired <= _history.ReplicaCount(read))
                continue;
            if (candidate is not null && !Supersedes(evidence, candidate, read))
                continue;
            if (!_history.LossExcuses(holders, mutation, read))
                return evidence;
        }
        return null;
    }

    private static bool SawNothing(Operation operation) => operation.Kind switch
    {
        OperationKind.Read => operation.Outcome == OperationOutcome.Done && operation.Value is null,
        OperationKind.WriteIfAbsent => operation.Outcome == OperationOutcome.Done,
        OperationKind.Delete => operation.Outcome == OperationOutcome.NotApplied,
        // Exclude PERSIST, which also returns 0 for an existing key without a TTL.
        OperationKind.Expire => operation.Outcome == OperationOutcome.NotApplied && operation.ExpiryMs != 0,
        _ => false,
    };

    private bool Supersedes(Evidence evidence, Operation candidate, Operation read)
    {
        if (!candidate.Precedes(evidence.Mutation))
            return false;
        int holders = _history.Holders(candidate, read);
        // A read that began before the candidate was acknowledged may not have seen the candidate.
        bool sawBoth = evidence.SeenBy is null || candidate.CompletedMicros < evidence.SeenBy.InvokedMicros;
        int laterHolders = sawBoth ? _history.HoldersOf(evidence, read) : _history.Holders(evidence.Mutation, read);
        return holders + laterHolders > _history.ReplicaCount(read) && !_history.LossExcuses(holders, candidate, read);
    }

    private void ReadWriters(Operation read)
    {
        if (read.Value is null)
            return;
        string? phantom = null;
        var writers = new List<Operation>();
        var tokens = new List<(long OperationId, string Token)>();
        if (!Tokens.TryParse(read.Value, tokens))
            phantom = "is not a value that any client writes";
        foreach ((long id, string token) in tokens)
        {
            Operation? writer = _history.Find(id);
            phantom ??= Refute(read, writer, token, writers);
            if (writer is not null)
                writers.Add(writer);
        }
        if (phantom is null)
            _reads.Add(new ObservedRead(read, writers));
        else
            _phantoms.Add(new Violation(1, $"the value that {read} returned {phantom}", Key));
    }

    /// <summary>
    /// Returns the reason why the read cannot have returned this token, or null if the token is valid.
    /// </summary>
    private string? Refute(Operation read, Operation? writer, string token, List<Operation> before)
    {
        if (writer is null || writer.Key != Key || !writer.WritesValue || writer.Value != token)
            return "was never written to this key";
        if (writer.InvokedMicros > read.CompletedMicros || read.IsBeforeInPipeline(writer))
            return $"was written later, by {writer}";
        if (!writer.MayHaveApplied && !MayShowAttempt(read, writer))
            return $"was refused: {writer}";
        if (before.Count > 0 && writer.Kind != OperationKind.Append)
            return $"has a write other than an append after other tokens: {writer}";
        return before.Contains(writer) ? $"has a token twice: {writer}" : null;
    }

    /// <summary>
    /// Returns whether the read may have seen the first attempt of a SET NX that finally failed. A coordinator writes
    /// its own replica before the others can reject the write, and the retry may then find that the key exists. Until
    /// the SET NX completes, a read of fewer than a majority of the replicas may return the first attempt.
    /// </summary>
    private bool MayShowAttempt(Operation read, Operation writer) =>
        writer is { Kind: OperationKind.WriteIfAbsent, Outcome: OperationOutcome.NotApplied } && !writer.Precedes(read) && !ReadsMajority(read);

    private bool ReadsMajority(Operation read) => _history.Required(read.Level, read) >= _history.Required(ConsistencyLevel.Quorum, read);

    private void CollectEvidence()
    {
        foreach (Operation mutation in _mutations)
        {
            if (mutation.Outcome == OperationOutcome.Done)
                _evidence.Add(new Evidence(mutation, mutation.CompletedMicros, null));
        }
        var seen = new HashSet<long>();
        foreach (ObservedRead observed in _reads.OrderBy(read => read.Read.CompletedMicros))
        {
            if (ReadsMajority(observed.Read) && seen.Add(observed.LastWriter.Id))
                _evidence.Add(new Evidence(observed.LastWriter, observed.Read.CompletedMicros, observed.Read));
        }
        _evidence.Sort((left, right) => left.SinceMicros.CompareTo(right.SinceMicros));
        long latest = long.MinValue;
        foreach (Evidence evidence in _evidence)
            _invokedMax.Add(latest = Math.Max(latest, evidence.Mutation.InvokedMicros));
    }
}
