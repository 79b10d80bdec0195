using Torc.Base;

namespace Torc.Cli.Bench.Keys;

/// <summary>Chooses every key with equal probability.</summary>
internal sealed class UniformKeys(KeySpace keys) : IKeyChooser
{
    public long Next(SeededRandom random) => random.Between(0, keys.ReadableCount);
}
