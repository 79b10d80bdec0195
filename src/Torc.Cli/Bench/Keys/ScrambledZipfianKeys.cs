using System.Buffers.Binary;
using Torc.Base;

namespace Torc.Cli.Bench.Keys;

/// <summary>
/// Chooses keys by hashing Zipfian ranks, so that popular keys are not adjacent. As in YCSB, ranks are drawn from a
/// fixed range of ten billion and then mapped onto the keys, so the skew does not change when keys are added.
/// </summary>
internal sealed class ScrambledZipfianKeys(KeySpace keys) : IKeyChooser
{
    private const long RanksCount = 10_000_000_000;
    private readonly ZipfianRanks _ranks = new(RanksCount);

    public long Next(SeededRandom random) => Scramble(_ranks.Next(random), keys.ReadableCount);

    internal static long Scramble(long rank, long count)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, rank);
        return (long)(StableHash.Hash64(bytes, 0) % (ulong)count);
    }
}
