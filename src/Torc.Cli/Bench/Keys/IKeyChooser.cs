using Torc.Base;

namespace Torc.Cli.Bench.Keys;

/// <summary>Chooses the key of the next benchmark operation. Each thread has its own instance.</summary>
internal interface IKeyChooser
{
    /// <summary>Returns a key number below <see cref="KeySpace.ReadableCount"/>.</summary>
    long Next(SeededRandom random);
}
