namespace Torc.Node.Commands.Units;

/// <summary>How far a unit has run.</summary>
internal enum UnitOutcome
{
    /// <summary>To its end: what it changed is to be written, unless a key was lacking.</summary>
    Done,

    /// <summary>It waits for something else; <see cref="Unit.GoOn"/> follows.</summary>
    Waits,
}

/// <summary>What a unit runs on its rows.</summary>
internal interface IUnitBody
{
    /// <summary>Runs all from the start.</summary>
    UnitOutcome Run(Unit unit);

    /// <summary>What was run counts, or nothing was changed.</summary>
    void OnDone(Unit unit);

    /// <summary>Nothing of it counts, or nobody can say: an error, without its mark.</summary>
    void OnFailed(Unit unit, ReadOnlySpan<byte> error);
}
