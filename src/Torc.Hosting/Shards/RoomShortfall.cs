namespace Torc.Hosting.Shards;

/// <summary>
/// Remembers how much room a command still lacked near the end of its wait. Such a command runs anyway, so waiting for
/// that room again would only delay each repetition. Later commands wait only if they lack even more.
/// </summary>
internal sealed class RoomShortfall
{
    /// <summary>By this time, the stores have shrunk and the heap has been compacted.</summary>
    internal const long FutileAfterMicros = 600_000;

    private long _lastSatisfiedMicros;

    /// <summary>The room that cannot be made, or 0.</summary>
    internal long Bytes { get; private set; }

    /// <summary>Call it on every tick.</summary>
    /// <param name="missingBytes">The room that a waiting command lacks, or 0 if none is waiting.</param>
    /// <param name="isRecurring">Whether commands that need room have run recently.</param>
    /// <param name="nowMicros">The monotonic time.</param>
    internal void Tick(long missingBytes, bool isRecurring, long nowMicros)
    {
        if (!isRecurring)
            Bytes = 0;
        bool isFutile = isRecurring && missingBytes > Bytes && nowMicros - _lastSatisfiedMicros >= FutileAfterMicros;
        if (isFutile)
            Bytes = missingBytes;
        if (!isRecurring || missingBytes <= Bytes)
            _lastSatisfiedMicros = nowMicros;
    }
}
