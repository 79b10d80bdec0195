using Torc.Base;

namespace Torc.Cli.Bench.Keys;

/// <summary>Chooses key 0 for half of all operations, and uses a Zipfian distribution for the rest.</summary>
internal sealed class OneHotKey(KeySpace keys) : IKeyChooser
{
    private readonly ScrambledZipfianKeys _others = new(keys);

    public long Next(SeededRandom random) => random.Chance(0.5) ? 0 : _others.Next(random);
}
