using System.Runtime.InteropServices;
using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays.Grep;

/// <summary>
/// Matches a regular expression without backtracking. It follows all paths of a <see cref="RegexProgram"/> at once, and
/// caches the transitions between sets of states (a lazy DFA), so most bytes cost one lookup. .NET's Regex is not used,
/// because only a timeout can bound its compilation and its matching, and that would not be deterministic.
/// </summary>
internal sealed class ByteRegex
{
    /// <summary>The limit for all expressions of a command.</summary>
    public const int StatesMax = 50_000;

    /// <summary>The size of the caches of all expressions of a command.</summary>
    private const int CacheBytesMax = 4 << 20;

    /// <summary>The transitions of a set are one for each byte, and this one for the end of the value.</summary>
    private const int EndOfValue = ByteClasses.Size;

    private const int NewSetSteps = 64;

    private static readonly StateSet Matched = new([]), Failed = new([]);

    private readonly RegexProgram _program;
    private readonly int _cacheBytesMax;
    private readonly Dictionary<byte[], StateSet> _sets = new(BytesComparer.Instance);
    private readonly Stack<int> _pending = [];
    private readonly List<int> _reached = [];
    private readonly long[] _seenInRound;
    private StateSet _start = new([(int)Previous.Nothing]);
    private long _round;
    private int _cacheBytes;

    private ByteRegex(RegexProgram program, int cacheBytesMax)
    {
        _program = program;
        _cacheBytesMax = cacheBytesMax;
        _seenInRound = new long[program.States.Count];
    }

    /// <summary>What precedes a position, as far as assertions can tell.</summary>
    private enum Previous { Nothing, WordByte, OtherByte }

    /// <summary>Writes an error, and returns null, if the pattern is invalid or too large.</summary>
    /// <param name="pattern">The source.</param>
    /// <param name="ignoresCase">Whether ASCII letters match in either case.</param>
    /// <param name="regexes">The number of expressions in the command, which share its limits equally.</param>
    /// <param name="reply">Receives the error.</param>
    public static ByteRegex? Compile(ReadOnlySpan<byte> pattern, bool ignoresCase, int regexes, ByteWriter reply)
    {
        var parser = new RegexParser(Encoding.Latin1.GetString(pattern), ignoresCase);
        RegexNode tree = parser.Parse();
        if (parser.Error is { } error)
        {
            reply.Error(error);
            return null;
        }
        var program = new RegexProgram(tree, StatesMax / regexes);
        if (!program.IsTooLarge)
            return new ByteRegex(program, CacheBytesMax / regexes);
        reply.LimitError($"ERR a regular expression needs more than {StatesMax / regexes} states; use fewer "
            + "repetitions, or fewer RE predicates");
        return null;
    }

    /// <summary>Whether the expression matches anywhere in a value.</summary>
    public bool IsMatch(ReadOnlySpan<byte> value, MatchBudget budget)
    {
        StateSet set = budget.TrySpendOnBytes(value.Length) ? _start : Failed;
        for (int at = 0; set != Matched && set != Failed; at++)
        {
            int next = at < value.Length ? value[at] : EndOfValue;
            set = set.Transitions[next] ?? Follow(set, next, budget);
        }
        return set == Matched;
    }

    /// <summary>As in Redis, a zero byte counts as an end, and both ends are word boundaries.</summary>
    private static bool Holds(Anchor anchor, Previous previous, int next)
    {
        bool isStart = previous == Previous.Nothing, isEnd = next is 0 or EndOfValue;
        bool followsWord = previous == Previous.WordByte, precedesWord = ByteClasses.IsWord(next);
        return anchor switch
        {
            Anchor.Start => isStart,
            Anchor.End => isEnd,
            Anchor.WordBoundary => isStart || isEnd || followsWord != precedesWord,
            Anchor.NoWordBoundary => !isStart && !isEnd && followsWord == precedesWord,
            Anchor.WordStart => !followsWord && precedesWord,
            Anchor.WordEnd => followsWord && !precedesWord,
            _ => true,
        };
    }

    private StateSet Follow(StateSet set, int next, MatchBudget budget)
    {
        bool isAccepted = Advance(set, next, out int steps);
        if (!budget.TrySpend(steps + _reached.Count))
            return Failed;
        return set.Transitions[next] = isAccepted ? Matched : next == EndOfValue ? Failed : SetOfReached(next, budget);
    }

    /// <summary>Collects the states after a byte. Returns true if a match ends before that byte.</summary>
    private bool Advance(StateSet set, int next, out int steps)
    {
        _round++;
        _reached.Clear();
        _pending.Clear();
        _pending.Push(_program.Start);
        foreach (int number in set.Key.AsSpan(..^1))
            _pending.Push(number);
        for (steps = 1; _pending.TryPop(out int number); steps++)
        {
            if (number == RegexProgram.Accepted)
                return true;
            if (_seenInRound[number] == _round)
                continue;
            _seenInRound[number] = _round;
            RegexProgram.State state = _program.States[number];
            if (state.Consumes is null && Holds(state.Anchor, (Previous)set.Key[^1], next))
                _pending.Push(state.Next);
            else if (state.Consumes is not null && next != EndOfValue && state.Consumes[next])
                _reached.Add(state.Next);
            if (state.Other is { } other)
                _pending.Push(other);
        }
        return false;
    }

    private StateSet SetOfReached(int consumed, MatchBudget budget)
    {
        _reached.Sort();
        _reached.Add((int)(ByteClasses.IsWord(consumed) ? Previous.WordByte : Previous.OtherByte));
        byte[] key = MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_reached)).ToArray();
        if (_sets.TryGetValue(key, out StateSet? known))
            return known;
        if (_cacheBytes > _cacheBytesMax)
        {
            _sets.Clear();
            _start = new StateSet(_start.Key);
            _cacheBytes = 0;
        }
        budget.TrySpend(NewSetSteps);
        _cacheBytes += (2 * key.Length) + (EndOfValue * IntPtr.Size);
        return _sets[key] = new StateSet([.. _reached]);
    }

    /// <param name="key">The states that the last byte has led to, followed by a <see cref="Previous"/>.</param>
    private sealed class StateSet(int[] key)
    {
        public int[] Key => key;

        public StateSet?[] Transitions { get; } = new StateSet?[EndOfValue + 1];
    }
}
