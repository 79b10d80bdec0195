namespace Torc.Simulator.Checkers;

internal enum OrderVerdict
{
    /// <summary>Some order of the operations explains all replies.</summary>
    Ordered,

    /// <summary>No order of the operations explains all replies.</summary>
    Impossible,

    /// <summary>The search reached its step limit without a result.</summary>
    TooHard,
}

/// <summary>
/// Searches for a linearization of the operations on a key: an order that explains every reply and respects real time.
/// This is the algorithm of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993), with Lowe's cache of
/// visited states, each of which is a set of linearized operations and the resulting value ("Testing for
/// linearizability", 2017).
/// </summary>
/// <remarks>
/// Call and reply events form a linked list in time order. Any call before the first reply in the list may be
/// linearized next, so the search backtracks when it reaches that reply. An operation without a reply has only a call
/// event, because it may take effect at any later time, or never.
/// </remarks>
internal sealed class OrderSearch
{
    private const int None = -1;
    private readonly Operation[] _operations;
    private readonly bool[] _isAnswered;

    /// <summary>
    /// For each operation, the latest answered operations that its client sent earlier. They must be linearized first,
    /// even if they overlap it in time.
    /// </summary>
    private readonly int[][] _pipelined;

    /// <summary>
    /// For each unanswered operation, an earlier, identical operation that can always take its place. The earlier twin
    /// must be linearized first, which avoids searching equivalent orders.
    /// </summary>
    private readonly int[] _twin;

    /// <summary>
    /// The links of the circular event list. With n operations, entry i is the call of operation i, entry n + i is its
    /// reply, and <see cref="Head"/> is the sentinel.
    /// </summary>
    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly ulong[] _taken;
    private readonly HashSet<OrderSearchState> _visited = [];
    private int _answersLeft;

    private OrderSearch(IEnumerable<Operation> operations, long untilMicros)
    {
        _operations = [.. operations.Where(operation => operation.InvokedMicros <= untilMicros && MayMatter(operation, untilMicros))
            .OrderBy(static operation => operation.InvokedMicros).ThenBy(static operation => operation.Id)];
        _isAnswered = [.. _operations.Select(operation => IsAnswered(operation, untilMicros))];
        _answersLeft = _isAnswered.Count(static isAnswered => isAnswered);
        _taken = new ulong[(_operations.Length + 63) / 64];
        _pipelined = FindPipelined();
        _twin = FindTwins();
        _next = new int[Head + 1];
        _previous = new int[Head + 1];
        Link();
    }

    private bool TriesAnsweredFirst { get; init; }

    private int Head => 2 * _operations.Length;

    /// <summary>
    /// Checks the history up to a cutoff time. Later replies count as missing, and later calls are ignored.
    /// </summary>
    /// <param name="operations">The operations on one key, which is initially absent.</param>
    /// <param name="untilMicros">The cutoff time.</param>
    /// <param name="stepsMax">The maximum number of events that the search may visit.</param>
    /// <param name="answeredFirst">
    /// Tries unanswered calls last, instead of in time order. That is faster if most of them never took effect, and
    /// slower if most did. Both ways search the same orders.
    /// </param>
    public static OrderVerdict Run(
        IEnumerable<Operation> operations, long untilMicros, int stepsMax, bool answeredFirst = false) =>
        new OrderSearch(operations, untilMicros) { TriesAnsweredFirst = answeredFirst }.Run(stepsMax);

    public static bool IsAnswered(Operation operation, long untilMicros) =>
        operation.Outcome is OperationOutcome.Done or OperationOutcome.NotApplied && operation.CompletedMicros <= untilMicros;

    private static bool MayMatter(Operation operation, long untilMicros) =>
        IsAnswered(operation, untilMicros) || (operation.IsMutation && operation.Outcome != OperationOutcome.Refused);

    private OrderVerdict Run(int stepsMax)
    {
        var order = new Stack<(int Operation, string? Before)>();
        string? value = null;
        int at = CandidateAfter(Head);
        for (int step = 0; _answersLeft > 0; step++)
        {
            if (step == stepsMax)
                return OrderVerdict.TooHard;
            if (at == Head)
            {
                // No candidate is left, so backtrack.
                if (!order.TryPop(out (int Operation, string? Before) last))
                    return OrderVerdict.Impossible;
                PutBack(last.Operation);
                value = last.Before;
                at = CandidateAfter(last.Operation);
            }
            else if (MayComeNext(at, value, out string? after))
            {
                order.Push((at, value));
                Take(at);
                // If this state was visited before, it is a dead end.
                bool isNew = _visited.Add(new OrderSearchState([.. _taken], after));
                value = after;
                at = isNew ? CandidateAfter(Head) : Head;
            }
            else
            {
                at = CandidateAfter(at);
            }
        }
        return OrderVerdict.Ordered;
    }

    /// <summary>Returns the next call to try. The sequence begins and ends at <see cref="Head"/>.</summary>
    private int CandidateAfter(int entry)
    {
        if (!TriesAnsweredFirst)
            return _next[entry] < _operations.Length ? _next[entry] : Head;
        bool isAnswered = entry == Head || _isAnswered[entry];
        int found = FindCallAfter(entry, isAnswered);
        return found == Head && isAnswered ? FindCallAfter(Head, isAnswered: false) : found;
    }

    /// <summary>Searches up to the first reply, and returns <see cref="Head"/> if there is no such call.</summary>
    private int FindCallAfter(int entry, bool isAnswered)
    {
        for (int at = _next[entry]; at < _operations.Length; at = _next[at])
        {
            if (_isAnswered[at] == isAnswered)
                return at;
        }
        return Head;
    }

    private bool MayComeNext(int index, string? value, out string? after)
    {
        after = null;
        if (!Array.TrueForAll(_pipelined[index], IsTaken) || !IsTaken(_twin[index]))
            return false;
        if (_isAnswered[index])
            return KeyModel.TryApply(_operations[index], value, out after);
        // An unanswered operation is optional, so it is only tried where it changes the value.
        after = KeyModel.Apply(_operations[index], value);
        return after != value;
    }

    private bool IsTaken(int index) => index == None || (_taken[index >> 6] & (1UL << index)) != 0;

    private void Take(int index)
    {
        _taken[index >> 6] |= 1UL << index;
        Unlink(index);
        if (!_isAnswered[index])
            return;
        Unlink(_operations.Length + index);
        _answersLeft--;
    }

    private void PutBack(int index)
    {
        _taken[index >> 6] &= ~(1UL << index);
        if (_isAnswered[index])
        {
            Relink(_operations.Length + index);
            _answersLeft++;
        }
        Relink(index);
    }

    private void Unlink(int entry)
    {
        _next[_previous[entry]] = _next[entry];
        _previous[_next[entry]] = _previous[entry];
    }

    /// <summary>Undoes the last <see cref="Unlink"/> that was not undone yet.</summary>
    private void Relink(int entry)
    {
        _next[_previous[entry]] = entry;
        _previous[_next[entry]] = entry;
    }

    private void Link()
    {
        var events = new List<(long Micros, bool IsAnswer, int Entry)>();
        for (int index = 0; index < _operations.Length; index++)
        {
            events.Add((_operations[index].InvokedMicros, false, index));
            if (_isAnswered[index])
                events.Add((_operations[index].CompletedMicros, true, _operations.Length + index));
        }
        int last = Head;
        // At equal times, calls sort before replies, so the operations count as concurrent.
        foreach ((_, _, int entry) in events.Order())
        {
            (_next[last], _previous[entry]) = (entry, last);
            last = entry;
        }
        (_next[last], _previous[Head]) = (Head, last);
    }

    /// <summary>
    /// Finds the answered operations that precede each operation in its client's pipeline. Consecutive reads may run in
    /// any order, but a write follows all of them.
    /// </summary>
    private int[][] FindPipelined()
    {
        var found = new int[_operations.Length][];
        var lastOf = new Dictionary<int, (List<int> Changes, List<int> Reads)>();
        for (int index = 0; index < found.Length; index++)
        {
            if (!lastOf.TryGetValue(_operations[index].Observer, out (List<int> Changes, List<int> Reads) before))
                lastOf[_operations[index].Observer] = before = ([], []);
            bool isRead = _operations[index].Kind == OperationKind.Read;
            found[index] = isRead || before.Reads.Count == 0 ? [.. before.Changes] : [.. before.Reads];
            if (!_isAnswered[index])
                continue;
            if (isRead)
            {
                before.Reads.Add(index);
                continue;
            }
            before.Reads.Clear();
            before.Changes.Clear();
            before.Changes.Add(index);
        }
        return found;
    }

    private int[] FindTwins()
    {
        var found = new int[_operations.Length];
        for (int index = 0; index < found.Length; index++)
        {
            found[index] = None;
            for (int other = index - 1; other >= 0 && found[index] == None && !_isAnswered[index]; other--)
            {
                if (!_isAnswered[other] && IsSame(_operations[other], _operations[index]) && CanSubstitute(other, index))
                    found[index] = other;
            }
        }
        return found;
    }

    private static bool IsSame(Operation one, Operation other) =>
        one.Kind == other.Kind && one.Value == other.Value && (one.ExpiryMs == 0) == (other.ExpiryMs == 0);

    /// <summary>
    /// Returns whether every operation that must precede the earlier operation must also precede the later one.
    /// </summary>
    private bool CanSubstitute(int earlier, int later)
    {
        foreach (int first in _pipelined[earlier])
        {
            if (!_pipelined[later].Contains(first) && _operations[first].CompletedMicros >= _operations[later].InvokedMicros)
                return false;
        }
        return true;
    }

    /// <summary>A search state: a bitmap of the linearized operations, and the resulting value.</summary>
    private readonly record struct OrderSearchState(ulong[] Taken, string? Value)
    {
        public bool Equals(OrderSearchState other) => Value == other.Value && Taken.AsSpan().SequenceEqual(other.Taken);

        public override int GetHashCode()
        {
            ulong hash = (ulong)(Value?.GetHashCode(StringComparison.Ordinal) ?? 0);
            foreach (ulong bits in Taken)
                hash = (hash ^ bits ^ (hash >> 32)) * 0x9E3779B97F4A7C15;
            return (int)(hash >> 32);
        }
    }
}
