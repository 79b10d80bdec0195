using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Caches;

/// <summary>
/// Lists the cache clients' keys through random nodes, and checks that a key that was deleted, or that a read has found
/// evicted, is not listed until it is written again. A missing key proves nothing, because it may have been evicted.
/// </summary>
/// <remarks>
/// A node that refuses the scan is asked again and again, so that it runs a scan just when it returns from an outage.
/// </remarks>
internal sealed class CacheScanner(
    CallerContext context, int index, SeededRandom random, IReadOnlyDictionary<string, long> absentSinceMicros,
    Action<string, string> reportViolation)
{
    private const long TimeoutMicros = 8_000_000, PauseMeanMicros = 500_000, RetryMicros = 20_000;

    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private bool _stopped;

    public void Start() => ScanAfter(1 + (long)random.Exponential(PauseMeanMicros));

    public void Stop() => _stopped = true;

    private void ScanAfter(long micros) => _caller.After(micros, () =>
    {
        if (!_stopped)
            _caller.Connect(TimeoutMicros, Scan);
    });

    private void Scan()
    {
        if (_stopped)
            return;
        long beganMicros = context.Queue.NowMicros;
        _caller.Call([["KEYS", $"{CacheClient.KeyPrefix}*"]], TimeoutMicros, replies =>
        {
            if (replies?[0] is not { IsError: false } listing)
            {
                ScanAfter(RetryMicros);
                return;
            }
            CheckListing(listing, beganMicros);
            _caller.After(1, _caller.Disconnect);
            ScanAfter(RetryMicros + (long)random.Exponential(PauseMeanMicros));
        });
    }

    private void CheckListing(RespValue listing, long beganMicros)
    {
        foreach (RespValue key in listing.Items)
        {
            if (absentSinceMicros.TryGetValue(key.Text, out long since) && since < beganMicros)
                reportViolation(key.Text, $"KEYS at {beganMicros} us listed {key.Text}, which was gone at {since} us");
        }
    }
}
