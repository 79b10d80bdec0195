using Torc.Base;

namespace Torc.Cli.Bench.Keys;

/// <summary>
/// Chooses keys from a Zipfian distribution in which the most recently inserted key is the most popular.
/// </summary>
internal sealed class LatestKeys(KeySpace keys) : IKeyChooser
{
    private readonly ZipfianRanks _ranks = new(keys.ReadableCount);

    public long Next(SeededRandom random)
    {
        long count = keys.ReadableCount;
        _ranks.GrowTo(count);
        return count - 1 - _ranks.Next(random);
    }
}
