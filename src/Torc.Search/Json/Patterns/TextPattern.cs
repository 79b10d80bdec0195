using System.Text;

namespace Torc.Search.Json.Patterns;

/// <summary>
/// A regular expression compiled to an NFA, whose paths are all simulated at once (Thompson, 1968). Each visited state
/// is charged to the command's work budget. .NET's Regex is not used because only a timeout can stop it, which is not
/// deterministic.
/// </summary>
internal sealed class TextPattern
{
    public const int StatesMax = 10_000;

    /// <summary>Stands for the character before the start of the text, or after its end.</summary>
    public const int NoRune = -1;

    private const int Accepted = 0;

    private readonly List<State> _states = [default];
    private readonly int _start;

    /// <exception cref="JsonRefusalException">The pattern is invalid, unsupported or too large.</exception>
    public TextPattern(string source, RegexMode mode, JsonLimits limits)
    {
        _start = Compile(PatternParser.Parse(source, mode), Accepted);
        limits.SpendSteps(8 * (source.Length + _states.Count));
    }

    /// <summary>Whether the pattern matches anywhere in a UTF-8 text.</summary>
    public bool IsMatch(ReadOnlySpan<byte> text, JsonLimits limits)
    {
        limits.SpendSteps(4 + (_states.Count / 8));
        var seenAt = new int[_states.Count];
        Stack<int> activeStates = [], nextStates = [];
        for (int round = 1, before = NoRune; ; round++)
        {
            Rune.DecodeFromUtf8(text, out Rune rune, out int length);
            int here = text.IsEmpty ? NoRune : rune.Value;
            activeStates.Push(_start);
            while (activeStates.TryPop(out int number))
            {
                if (number == Accepted)
                    return true;
                if (seenAt[number] == round)
                    continue;
                seenAt[number] = round;
                State state = _states[number];
                limits.SpendSteps(state.Consumes?.Steps ?? 1);
                if (state.Consumes is null && state.Holds?.Invoke(before, here) != false)
                    activeStates.Push(state.Next);
                else if (state.Consumes is not null && here != NoRune && state.Consumes.Contains(rune))
                    nextStates.Push(state.Next);
                if (state.Other is { } other)
                    activeStates.Push(other);
            }
            if (text.IsEmpty)
                return false;
            (activeStates, nextStates) = (nextStates, activeStates);
            before = here;
            text = text[length..];
        }
    }

    /// <summary>
    /// Adds the states of a node in front of a state, and returns the first. Every node adds at least one state, so
    /// <see cref="StatesMax"/> also limits the work of repeating an empty group.
    /// </summary>
    private int Compile(PatternNode node, int next) => node switch
    {
        PatternNode.Character character => Add(new State(next, Consumes: character)),
        PatternNode.Assertion assertion => Add(new State(next, Holds: assertion.Holds)),
        PatternNode.Sequence sequence => Add(new State(
            Enumerable.Reverse(sequence.Parts).Aggregate(next, (successor, part) => Compile(part, successor)))),
        PatternNode.Choice choice => choice.Branches
            .Select(branch => Compile(branch, next))
            .Aggregate((one, other) => Add(new State(one, other))),
        _ => CompileRepeat((PatternNode.Repeat)node, next),
    };

    private int CompileRepeat(PatternNode.Repeat repeat, int next)
    {
        int first = next;
        if (repeat.Max is null)
        {
            first = Add(default);
            int body = Compile(repeat.Part, first);
            _states[first] = new State(body, next);
        }
        for (int optional = repeat.Min; optional < repeat.Max; optional++)
            first = Add(new State(Compile(repeat.Part, first), next));
        for (int needed = 0; needed < repeat.Min; needed++)
            first = Compile(repeat.Part, first);
        return Add(new State(first));
    }

    private int Add(State state)
    {
        _states.Add(state);
        return _states.Count <= StatesMax ? _states.Count - 1 : throw PatternScanner.TooLarge();
    }

    /// <summary>A state consumes a character, tests the position between two, or leads to one or two others.</summary>
    private readonly record struct State(
        int Next, int? Other = null, PatternNode.Character? Consumes = null, Func<int, int, bool>? Holds = null);
}
