using Torc.Base;
using Torc.Core.Repair;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// Nodes compare Merkle trees across releases, so the SIMD batch must produce the same hashes as the scalar code.
/// </summary>
public sealed class RowHashBatchTests
{
    private static readonly RowKind[] Kinds = [RowKind.String, RowKind.Hash, RowKind.List, RowKind.Stream];

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void A_batch_gives_the_same_sums_as_hashing_each_row(ulong seed)
    {
        var random = new SeededRandom(seed);
        ulong[] sums = new ulong[7], expected = new ulong[7];
        var batch = new RowHashBatch(sums);
        for (int step = 0; step < 20_000; step++)
        {
            RowView row = RandomRow(random);
            Version flushWatermark = random.Chance(0.1) ? RandomVersion(random) : Version.None;
            ulong keyHash = random.Next();
            int target = random.Below(sums.Length);
            expected[target] ^= RowHash.Of(keyHash, row, flushWatermark);
            RowHashInput.Read(keyHash, row, flushWatermark, out RowHashInput input);
            batch.Add(target, keyHash, input);
            if (!random.Chance(0.02))
                continue;
            batch.Flush();
            sums.ShouldBe(expected, $"seed {seed}, step {step}");
        }
    }

    private static Version RandomVersion(SeededRandom random) => new((random.Next() >> 2) + 2, random.Next());

    private static RowView RandomRow(SeededRandom random)
    {
        Version version = RandomVersion(random);
        var bytes = new ByteWriter();
        if (random.Chance(0.1))
            return random.Chance(0.5) ? RowView.Absent : RowView.Tombstone(version);
        if (random.Chance(0.1))
            return RowView.FromValidated(RowWriter.StringCell(bytes, version, new Version(1, 0), "v"u8), bytes.Written);
        long deadlineMs = random.Chance(0.5) ? 0 : 1 + random.Below(int.MaxValue);
        RowWriter.Value(bytes, version, Kinds[random.Below(Kinds.Length)], "value"u8, deadlineMs);
        RowView row = RowView.FromValidated(version, bytes.Written);
        if (random.Chance(0.5))
            return row;
        var withIds = new ByteWriter();
        RowWriter.WithRequestIds(withIds, row, requestIds: default);
        return RowView.FromValidated(version, withIds.Written);
    }
}
