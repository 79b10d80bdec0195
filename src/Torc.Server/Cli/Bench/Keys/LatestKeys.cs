using Torc.Base;

namespace Torc.Server.Cli.Bench.Keys;

/// <summary>
/// Chooses keys from a Zipfian distribution in which the most recently inserted key is the most popular.
/// </summary>
internal sealed class LatestKeys(KeySpace keys) : IKeyChooser
{
    private readonly ZipfianRanks _ranks = new(keys.Known);

    public long Next(SeededRandom random)
    {
        long known = keys.Known;
        _ranks.GrowTo(known);
        return known - 1 - _ranks.Next(random);
    }
}
