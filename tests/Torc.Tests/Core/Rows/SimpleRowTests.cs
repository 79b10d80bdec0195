using Torc.Base;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>Tests the fast decoder for simple rows: stored values that a single write produced.</summary>
public sealed class SimpleRowTests
{
    [Fact]
    public void The_fast_paths_agree_with_the_general_decoder()
    {
        var random = new SeededRandom(1);
        var version = new Version(77, 5);
        int simple = 0;
        for (int round = 0; round < 200_000; round++)
        {
            byte[] bytes = new byte[1 + random.Below(14)];
            for (int at = 0; at < bytes.Length; at++)
                bytes[at] = (byte)(random.Chance(0.2) ? 0 : random.Below(256));
            if (!SimpleRow.IsSimple(bytes))
                continue;
            var rest = new ByteReader(bytes);
            bool isValid = RowCodec.TryReadHead(ref rest, version, out RowHead head, out _, out ReadOnlySpan<byte> ids)
                && RowRequestIds.IsValid(ids);
            RowView.TryDecode(version, bytes, out RowView row).ShouldBe(isValid);
            if (!isValid)
                continue;
            simple++;
            row.ExpiryMs.ShouldBe(head.ExpiryMs);
            row.Value.ToArray().ShouldBe(rest.TakeRest().ToArray());
            row.Digest.ShouldBe(DigestByCells(row));
        }
        simple.ShouldBeGreaterThan(5_000);
    }

    private static ulong DigestByCells(in RowView row)
    {
        ulong sum = 0;
        foreach (RowCell cell in row.Cells)
            sum += cell.Digest();
        RowHead head = row.Head;
        ulong[] words =
        [
            head.Base.Stamp, head.Base.ActorValue, head.Expiry.Stamp, head.Expiry.ActorValue, (ulong)head.ExpiryMs, sum,
        ];
        return words.Aggregate((ulong)head.Kind + 1, StableHash.Combine);
    }
}
