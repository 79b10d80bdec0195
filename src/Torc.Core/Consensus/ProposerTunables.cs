namespace Torc.Core.Consensus;

/// <summary>The timeouts and retry limits of a Paxos proposer.</summary>
public sealed record ProposerTunables
{
    /// <summary>
    /// How long each phase waits for a majority. It allows for a few round trips between data centers, and disk syncs.
    /// </summary>
    public int AttemptTimeoutMs { get; init; } = 1_000;

    /// <summary>
    /// The backoff after failed attempt n is random between 0 and this value times 2^n, so that two proposers do not
    /// keep preempting each other.
    /// </summary>
    public int BackoffMs { get; init; } = 100;

    /// <summary>The maximum backoff.</summary>
    public int BackoffMaxMs { get; init; } = 3_000;

    /// <summary>The number of attempts after which the proposer gives up, leaving the outcome unknown.</summary>
    public int AttemptsMax { get; init; } = 12;
}
