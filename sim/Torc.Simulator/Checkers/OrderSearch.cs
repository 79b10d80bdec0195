namespace Torc.Simulator.Checkers;

internal enum OrderVerdict
{
    /// <summary>Some order explains all answers.</summary>
    Ordered,

    /// <summary>None does.</summary>
    Impossible,

    /// <summary>Not found out within the steps allowed.</summary>
    TooHard,
}

/// <summary>
/// Looks for one order of the operations on a key that explains every answer and puts no operation before one that was over when it began: the search of Wing
/// and Gong ("Testing and Verifying Concurrent Objects", 1993) with Lowe's memory of what was tried, a pair of the operations taken and the value
/// they leave ("Testing for linearizability", 2017).
/// </summary>
/// <remarks>
/// Calls and answers are a linked list in the order of time. A call before the first answer in it may come next; whoever reaches that answer has tried all of them. What
/// has no answer has its call only: it may come at any later time, or never.
/// </remarks>
internal sealed class OrderSearch
{
    private const int None = -1;
    private readonly Operation[] _operations;
    private readonly bool[] _isAnswered;

    /// <summary>By operation: the last answered one that its client sent before it; has to come first although they may overlap.</summary>
    private readonly int[][] _pipelined;

    /// <summary>By operation without an answer: one that does just the same and can come whenever this one can, so that it is the first of the two.</summary>
    private readonly int[] _twin;

    /// <summary>An operation's call has its index, its answer the same behind all calls; the list begins and ends with <see cref="Head"/>.</summary>
    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly ulong[] _taken;
    private readonly HashSet<Tried> _tried = [];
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

    private int Head => 2 * _operations.Length;

    /// <summary>What is known of the history up to a time: later answers are not, and what began later is nothing yet.</summary>
    /// <param name="operations">On one key that is absent at first.</param>
    /// <param name="untilMicros">That time.</param>
    /// <param name="stepsMax">How many events of the list may be looked at.</param>
    public static OrderVerdict Run(IEnumerable<Operation> operations, long untilMicros, int stepsMax) => new OrderSearch(operations, untilMicros).Run(stepsMax);

    public static bool IsAnswered(Operation operation, long untilMicros) =>
        operation.Outcome is OperationOutcome.Done or OperationOutcome.NotApplied && operation.CompletedMicros <= untilMicros;

    private static bool MayMatter(Operation operation, long untilMicros) =>
        IsAnswered(operation, untilMicros) || (operation.IsMutation && operation.Outcome != OperationOutcome.Refused);

    private OrderVerdict Run(int stepsMax)
    {
        var order = new Stack<(int Operation, string? Before)>();
        string? value = null;
        int at = _next[Head];
        for (int step = 0; _answersLeft > 0; step++)
        {
            if (step == stepsMax)
                return OrderVerdict.TooHard;
            if (at >= _operations.Length)
            {
                // An answer, or the head: nothing more can come here.
                if (!order.TryPop(out (int Operation, string? Before) last))
                    return OrderVerdict.Impossible;
                PutBack(last.Operation);
                value = last.Before;
                at = _next[last.Operation];
            }
            else if (MayComeNext(at, value, out string? after))
            {
                order.Push((at, value));
                Take(at);
                // What was tried before with the same operations taken and the same value led nowhere.
                bool isNew = _tried.Add(new Tried([.. _taken], after));
                value = after;
                at = isNew ? _next[Head] : Head;
            }
            else
            {
                at = _next[at];
            }
        }
        return OrderVerdict.Ordered;
    }

    private bool MayComeNext(int index, string? value, out string? after)
    {
        after = null;
        if (!Array.TrueForAll(_pipelined[index], IsTaken) || !IsTaken(_twin[index]))
            return false;
        if (_isAnswered[index])
            return KeyModel.TryApply(_operations[index], value, out after);
        // Without an answer it need not come at all, so it comes only where it changes something.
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
        // What begins in the moment of an answer overlaps it.
        foreach ((_, _, int entry) in events.Order())
        {
            (_next[last], _previous[entry]) = (entry, last);
            last = entry;
        }
        (_next[last], _previous[Head]) = (Head, last);
    }

    /// <summary>For each operation the answered ones that it was sent behind. Reads behind one another may overlap; a change is behind them all.</summary>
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
                if (!_isAnswered[other] && IsSame(_operations[other], _operations[index]) && MayComeWhenever(other, index))
                    found[index] = other;
            }
        }
        return found;
    }

    private static bool IsSame(Operation one, Operation other) => one.Kind == other.Kind && one.Value == other.Value;

    /// <summary>Whatever has to come before the earlier one has to come before the later one, too.</summary>
    private bool MayComeWhenever(int earlier, int later)
    {
        foreach (int first in _pipelined[earlier])
        {
            if (!_pipelined[later].Contains(first) && _operations[first].CompletedMicros >= _operations[later].InvokedMicros)
                return false;
        }
        return true;
    }

    /// <summary>Which operations were taken, a bit each, and the value that they left.</summary>
    private readonly record struct Tried(ulong[] Taken, string? Value)
    {
        public bool Equals(Tried other) => Value == other.Value && Taken.AsSpan().SequenceEqual(other.Taken);

        public override int GetHashCode()
        {
            ulong hash = (ulong)(Value?.GetHashCode(StringComparison.Ordinal) ?? 0);
            foreach (ulong bits in Taken)
                hash = (hash ^ bits ^ (hash >> 32)) * 0x9E3779B97F4A7C15;
            return (int)(hash >> 32);
        }
    }
}
