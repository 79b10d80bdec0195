namespace Torc.Simulator.Network;

/// <summary>The round trips between two or three sites, in microseconds. Host i is in site i mod their count.</summary>
public sealed record SiteDistances(int Count, long FirstToSecond, long FirstToThird, long SecondToThird)
{
    /// <summary>Higher addresses belong to clients and client ports, and a client is always near its node.</summary>
    private const int PeerHostsMax = 100;

    public long OneWayMicros(int from, int to)
    {
        if (Math.Max(from, to) >= PeerHostsMax || from % Count == to % Count)
            return 0;
        return ((from % Count) + (to % Count)) switch
        {
            1 => FirstToSecond / 2,
            2 => FirstToThird / 2,
            _ => SecondToThird / 2,
        };
    }
}
