using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// Tests rows that record the request IDs and replies of recent updates, so that a retried update is applied only once.
/// </summary>
public sealed class RowChangesTests
{
    private static readonly RequestId First = new(3, 0x0102030405060708), Second = new(RequestId.ClientSuppliedNode, 9);

    [Theory]
    [InlineData(0)]
    [InlineData(1_800_000_000_000)]
    public void A_row_with_request_IDs_keeps_its_value_and_finds_their_replies(long deadlineMs)
    {
        byte[] withIds = RowWithIds(At(50), "value", deadlineMs);
        RowView.TryDecode(At(50), withIds, out RowView row).ShouldBeTrue();
        (row.BaseVersion, row.ValueVersion, row.ExpiryMs, row.Kind).ShouldBe((At(50), At(50), deadlineMs, RowKind.String));
        Encoding.ASCII.GetString(row.Value).ShouldBe("value");
        row.IsSingleVersion.ShouldBeTrue();
        ReplyOf(row, First).ShouldBe(":1");
        ReplyOf(row, Second).ShouldBe("+OK");
        RowRequestIds.TryFind(row.RequestIds, new RequestId(3, 1), out _).ShouldBeFalse();
        for (int length = 0; length < withIds.Length - "value".Length; length++)
            RowView.TryDecode(At(50), withIds.AsSpan(0, length), out _).ShouldBeFalse($"{length} bytes");
    }

    [Fact]
    public void The_encoding_is_frozen()
    {
        Convert.ToHexString(RowWithIds(At(50), "v", 0)).ShouldBe(
            "19" + "23" + "0300" + "0807060504030201" + "02" + "3A31" + "FFFF" + "0900000000000000" + "0700000000000000" + "03" + "2B4F4B" + "76");
    }

    /// <summary>
    /// An update at a level such as LOCAL_QUORUM writes only the value (StringCell), while a SET replaces the whole
    /// row. The former must keep the request IDs, so that a retry from another data center is still recognized.
    /// </summary>
    [Fact]
    public void Request_IDs_survive_a_merged_value_but_not_a_replacement_of_the_row()
    {
        using var cell = new ByteWriter();
        Version top = RowWriter.StringCell(cell, At(60), At(50), "other"u8);
        byte[] withIds = RowWithIds(At(50), "value", 0);
        foreach (bool isLeft in new[] { true, false })
        {
            RowView.TryDecode(At(50), withIds, out RowView row).ShouldBeTrue();
            RowView.TryDecode(top, cell.Written, out RowView delta).ShouldBeTrue();
            using var merged = new ByteWriter();
            (isLeft ? RowMerge.Merge(row, delta, merged, out Version max) : RowMerge.Merge(delta, row, merged, out max)).ShouldBe(MergeOutcome.Combined);
            RowView.TryDecode(max, merged.Written, out RowView both).ShouldBeTrue();
            Encoding.ASCII.GetString(both.Value).ShouldBe("other");
            ReplyOf(both, First).ShouldBe(":1");

            using var replaced = new ByteWriter();
            RowView.TryDecode(RowWriter.String(replaced, At(70), "new"u8, 0), replaced.Written, out RowView replacement).ShouldBeTrue();
            using var none = new ByteWriter();
            RowMerge.Merge(both, replacement, none, out _).ShouldBe(MergeOutcome.TookRight);
        }
    }

    /// <summary>
    /// A replica that receives the update at version 60 but missed version 50 has the right value, but lacks the
    /// request IDs of version 50. Its digest must differ, even in a listing without values, so that it gets repaired.
    /// </summary>
    [Fact]
    public void The_digest_of_a_row_without_values_reflects_the_request_IDs_of_its_base_version()
    {
        RowView.TryDecode(At(50), RowWithIds(At(50), "old", 0), out RowView withIds).ShouldBeTrue();
        using var appended = new ByteWriter();
        RowView.TryDecode(RowWriter.StringCell(appended, At(60), At(50), "older"u8), appended.Written, out RowView alone).ShouldBeTrue();
        using var merged = new ByteWriter();
        RowMerge.Merge(withIds, alone, merged, out Version max).ShouldBe(MergeOutcome.Combined);
        RowView.TryDecode(max, merged.Written, out RowView both).ShouldBeTrue();

        ListedDigest(both).ShouldNotBe(ListedDigest(alone));
        (ListedDigest(both), ListedDigest(alone)).ShouldBe((both.Digest, alone.Digest));
    }

    [Fact]
    public void A_tombstone_can_also_record_request_IDs()
    {
        using var deleted = new ByteWriter();
        RowView.TryDecode(RowWriter.Tombstone(deleted, At(50)), deleted.Written, out RowView tombstone).ShouldBeTrue();
        using var withIds = new ByteWriter();
        RowWriter.WithRequestIds(withIds, tombstone, RequestIds());
        RowView.TryDecode(At(50), withIds.Written, out RowView row).ShouldBeTrue();
        (row.IsDeleted, row.CellCount, row.Digest).ShouldBe((true, 0, tombstone.Digest));
        ReplyOf(row, First).ShouldBe(":1");
    }

    private static ulong ListedDigest(in RowView row)
    {
        using var listed = new ByteWriter();
        RowView.TryDecode(RowWriter.CopyWithoutValues(listed, row), listed.Written, out RowView without).ShouldBeTrue();
        return without.Digest;
    }

    private static string ReplyOf(in RowView row, RequestId requestId)
    {
        RowRequestIds.TryFind(row.RequestIds, requestId, out ReadOnlySpan<byte> reply).ShouldBeTrue();
        return Encoding.ASCII.GetString(reply);
    }

    private static byte[] RowWithIds(Version version, string value, long deadlineMs)
    {
        using var plain = new ByteWriter();
        RowView.TryDecode(RowWriter.String(plain, version, Encoding.ASCII.GetBytes(value), deadlineMs), plain.Written, out RowView row).ShouldBeTrue();
        using var withIds = new ByteWriter();
        RowWriter.WithRequestIds(withIds, row, RequestIds());
        return withIds.Written.ToArray();
    }

    private static byte[] RequestIds()
    {
        using var changes = new ByteWriter();
        RowRequestIds.Write(changes, new RowRequestEntry(First, 0, ":1"u8));
        RowRequestIds.Write(changes, new RowRequestEntry(Second, 7, "+OK"u8));
        return changes.Written.ToArray();
    }

    private static Version At(ulong stamp) => new(stamp, 1);
}
