namespace Torc.Node.Clients.Sessions;

/// <summary>
/// The keys that one EXEC or script of a tracking client reads. A shard may add to them while the session waits for the
/// transaction. They include the keys of runs that were discarded, which can only cause a spurious invalidation.
/// </summary>
internal sealed class TrackedTransaction(IEqualityComparer<byte[]> comparer)
{
    /// <summary>Whether reads are tracked at this point of the transaction, which CLIENT CACHING can change.</summary>
    public bool TracksReads { get; set; }

    /// <summary>
    /// Whether the reply is that of an earlier attempt with the same request ID, so that the client must not cache it.
    /// </summary>
    public bool IsOutdated { get; set; }

    public HashSet<byte[]> Keys { get; } = new(comparer);

    public void OnRead(ReadOnlySpan<byte> key)
    {
        if (TracksReads)
            Keys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key);
    }
}
