using System.Collections;

namespace Torc.Commands.Arrays.Grep;

/// <summary>A regular expression as a nondeterministic automaton (Thompson, 1968).</summary>
internal sealed class RegexProgram
{
    public const int Accepted = 0;

    private readonly int _statesMax;

    public RegexProgram(RegexNode pattern, int statesMax)
    {
        _statesMax = statesMax;
        Start = Compile(pattern, Accepted);
    }

    public List<State> States { get; } = [default];

    public int Start { get; }

    /// <summary>If so, the program is incomplete.</summary>
    public bool IsTooLarge => States.Count > _statesMax;

    /// <summary>
    /// Adds the states of a node in front of a state, and returns the first. Every node adds at least one state, so the
    /// limit also bounds the work of repeating an empty group.
    /// </summary>
    private int Compile(RegexNode node, int next) => IsTooLarge ? next : node switch
    {
        RegexNode.ByteClass bytes => Add(new State(next, Consumes: bytes.Members)),
        RegexNode.Assertion assertion => Add(new State(next, Anchor: assertion.Anchor)),
        RegexNode.Sequence sequence => Add(new State(
            Enumerable.Reverse(sequence.Parts).Aggregate(next, (successor, part) => Compile(part, successor)))),
        RegexNode.Choice choice => choice.Branches
            .Select(branch => Compile(branch, next))
            .Aggregate((one, other) => Add(new State(one, other))),
        _ => CompileRepeat((RegexNode.Repeat)node, next),
    };

    private int CompileRepeat(RegexNode.Repeat repeat, int next)
    {
        int first = next, needed = repeat.Min;
        if (repeat.Max is null)
        {
            int loop = Add(default), body = Compile(repeat.Part, loop);
            States[loop] = new State(body, next);
            first = needed-- > 0 ? body : loop;
        }
        for (int optional = repeat.Min; optional < repeat.Max && !IsTooLarge; optional++)
            first = Add(new State(Compile(repeat.Part, first), next));
        for (; needed > 0 && !IsTooLarge; needed--)
            first = Compile(repeat.Part, first);
        return Add(new State(first));
    }

    private int Add(State state)
    {
        States.Add(state);
        return States.Count - 1;
    }

    /// <summary>A state consumes a byte, tests the position between two, or leads to one or two other states.</summary>
    public readonly record struct State(
        int Next, int? Other = null, BitArray? Consumes = null, Anchor Anchor = Anchor.None);
}
