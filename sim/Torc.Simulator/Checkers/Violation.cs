namespace Torc.Simulator.Checkers;

/// <summary>An invariant that a run broke.</summary>
/// <param name="Invariant">The invariant's number in docs/internals/verification.md.</param>
/// <param name="What">A human-readable description of what was observed and why it is wrong.</param>
/// <param name="Key">The affected key, or an empty string if there is none.</param>
public sealed record Violation(int Invariant, string What, string Key = "")
{
    public override string ToString() => $"invariant {Invariant}: {What}";
}
