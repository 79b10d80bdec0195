namespace Torc.Server.Hosting.Shards;

/// <summary>
/// Works out what the stores may take so that the process stays at its limit: the limit, less all that is resident and is not theirs. So nothing has to be counted where it is
/// allocated, and nothing is overlooked: the runtime, its heap, clients' buffers, pages taken ahead.
/// </summary>
internal sealed class MemoryShares
{
    /// <summary>The stores get this part of the limit, one in so many, whatever else takes.</summary>
    internal const int KeptOneIn = 8;

    /// <summary>The process aims below its limit by this part: writers may be ahead of eviction.</summary>
    private const int MarginOneIn = 100;

    /// <summary>The rest counts when it was there for so many looks: a store may have let go what the system has not got back yet.</summary>
    private const int LooksToCount = 3;

    /// <summary>When it has become less, the stores get this part of the difference at each look: what comes and goes does not fill them and empty them again.</summary>
    private const int EasedOneIn = 128;

    /// <summary>Evicted large rows go back to the system only some collections later. So while the process is within its limit they answer for only this part of a rise at each look.</summary>
    private const int LargeOneIn = 64;

    /// <summary>A shard that needs less than the others keeps room for this part of an even share.</summary>
    private const int RoomOneIn = 32;

    private readonly long[] _lately = new long[LooksToCount];
    private int _looks;

    /// <summary>What is resident and no store's.</summary>
    internal long OtherBytes { get; private set; }

    /// <summary>What all stores may take together.</summary>
    internal long StoresBytes { get; private set; }

    /// <summary>That leaves the stores less than they get in any case.</summary>
    internal bool IsTooLow { get; private set; }

    /// <summary>The limit of each store. It is the same for all; what some do not need goes to the others.</summary>
    /// <param name="limitBytes">Of the process.</param>
    /// <param name="storesBytesMax">Of all stores together, whatever the process takes.</param>
    /// <param name="residentBytes">Of the process now.</param>
    /// <param name="usedBytes">By each store now; sorted here.</param>
    /// <param name="largeBytes">What large rows take of all that.</param>
    internal long Look(long limitBytes, long storesBytesMax, long residentBytes, Span<long> usedBytes, long largeBytes = 0)
    {
        long other = residentBytes;
        foreach (long used in usedBytes)
            other -= used;
        double prompt = residentBytes > limitBytes + (limitBytes / MarginOneIn) ? 1 : 1 - (largeBytes / (double)Math.Max(1, residentBytes - other));
        if (_looks == 0)
            Array.Fill(_lately, OtherBytes = other);
        _looks = (_looks % LooksToCount) + 1;
        _lately[_looks - 1] = other;
        other = _lately.Min();
        OtherBytes += (long)((other - OtherBytes) * (other < OtherBytes ? 1.0 / EasedOneIn : Math.Max(Math.Pow(prompt, 4), 1.0 / LargeOneIn)));
        long left = limitBytes - (limitBytes / MarginOneIn) - OtherBytes;
        IsTooLow = left < limitBytes / KeptOneIn;
        StoresBytes = Math.Min(Math.Max(left, limitBytes / KeptOneIn), storesBytesMax);
        return Math.Max(1, Level(StoresBytes, usedBytes));
    }

    /// <summary>Divides a total among the stores as <see cref="Look"/> does, and sorts the span.</summary>
    internal static long Level(long bytes, Span<long> usedBytes)
    {
        usedBytes.Sort();
        long room = bytes / usedBytes.Length / RoomOneIn;
        int sharing = usedBytes.Length;
        foreach (long used in usedBytes[..^1])
        {
            if (used + room >= bytes / sharing)
                break;
            bytes -= used + room;
            sharing--;
        }
        return bytes / sharing;
    }
}
