namespace Torc.Scripts.Library;

/// <summary>
/// The generator behind <c>math.random</c>. It is the linear congruential generator of <c>drand48</c>, so that a seed
/// produces the same sequence as in Redis.
/// </summary>
internal sealed class RedisRandom
{
    private const ulong Multiplier = 0x5DEECE66D;
    private const ulong Increment = 0xB;
    private const ulong Mask = (1UL << 48) - 1;

    private ulong _state;

    public void Seed(int seed) => _state = ((ulong)(uint)seed << 16) | 0x330E;

    /// <summary>Uniform in [0, 1).</summary>
    public double Next()
    {
        _state = (_state * Multiplier + Increment) & Mask;
        long draw = (long)(_state >> 17);
        return draw % int.MaxValue / (double)int.MaxValue;
    }
}
