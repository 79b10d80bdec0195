namespace Torc.Node.Replication.LocalReads;

/// <summary>The limits of local reads. The constants are part of the protocol, and the same on all nodes.</summary>
public sealed record LocalReadOptions
{
    /// <summary>How long a holder may use its grants after it has asked for a renewal.</summary>
    public const int LeaseMs = 150;

    /// <summary>How long a grantor assumes that a lease lasts. The excess allows each clock an 8% error.</summary>
    public const int LeaseWaitMs = 180;

    /// <summary>Either side forgets a lease and its grants after this long without a message from the other.</summary>
    internal const int IdleMsMax = 60_000;

    /// <summary>The number of grants that one shard holds, and the number that it has issued.</summary>
    public int GrantsMax { get; init; } = 1 << 18;

    /// <summary>A key that was written more recently gets no grant, because it would soon be revoked.</summary>
    public int UnchangedMsMin { get; init; } = 250;

    /// <summary>Whether the monotonic clock keeps running while the machine is suspended, as a holder's must.</summary>
    public bool IsClockReliable { get; init; } = true;
}
