
namespace Torc.Node.Replication.Repair;

/// <summary>
/// Limits the bytes per second that a shard pulls for repairs, catching up and partition moves, so that disks and links
/// stay available to clients. It is a token bucket that can go into debt, because a row's size is known only when it
/// arrives.
/// </summary>
/// <param name="bytesPerSecond">The limit for this shard.</param>
public sealed class RepairBudget(long bytesPerSecond)
{
    /// <summary>The bucket's capacity, expressed as the time that it takes to fill.</summary>
    private const long BurstMicros = 100_000;

    /// <summary>The fixed cost that is charged for each row in addition to its size.</summary>
    private const int RowOverheadBytes = 64;

    private const long MicrosPerSecond = 1_000_000;

    private long _left = bytesPerSecond * BurstMicros / MicrosPerSecond;
    private long _refilledMicros;

    /// <summary>This shard's rate limit, which may change while the node runs.</summary>
    public long BytesPerSecond { get; set; } = bytesPerSecond;

    public bool HasRoom => _left > 0;

    public void Refill(Instant now)
    {
        long elapsed = Math.Clamp(now.MonotonicMicros - _refilledMicros, 0, BurstMicros);
        _refilledMicros = now.MonotonicMicros;
        _left = Math.Min(_left + BytesPerSecond * elapsed / MicrosPerSecond, BytesPerSecond * BurstMicros / MicrosPerSecond);
    }

    public void Take(int rowBytes) => _left -= rowBytes + RowOverheadBytes;
}
