using Torc.Base;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>A key together with its database. Two names are equal if their bytes are.</summary>
internal readonly record struct KeyName(int Database, byte[] Key)
{
    public bool Equals(KeyName other) => Database == other.Database && Key.AsSpan().SequenceEqual(other.Key);

    public override int GetHashCode() => (int)StableHash.Hash64(Key, seed: (ulong)Database);

    public override string ToString() => KeyText.Of(Key, Database);

    /// <summary>The name that the key has after SWAPDB.</summary>
    internal KeyName AfterSwapDb(int first, int second) =>
        this with { Database = Database == first ? second : Database == second ? first : Database };
}
