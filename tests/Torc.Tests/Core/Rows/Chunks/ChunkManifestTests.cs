using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Chunks;

public sealed class ChunkManifestTests
{
    /// <summary>
    /// A manifest is the record that lists the chunks of a large value, and its recent edits. This one describes "abcd"
    /// as one chunk with "abc", and an edit that appends "d".
    /// </summary>
    private static readonly byte[] Manifest = Convert.FromHexString(
        "07" + "01000000" + "09" + "04000000" + "00000000" + "14000000" + "BA7816BF8F01CFEA414140DE5DAE2223" + "03000000" + "00000000" + "00000000"
        + "11000000" + "0D000000" + "03000000" + "00000000" + "01000000" + "64");

    private static readonly Version Written = new(5, 1);

    [Fact]
    public void The_manifest_encoding_is_frozen()
    {
        RowView.TryDecode(Written, Manifest, out RowView row).ShouldBeTrue();
        row.Large!.Manifest!.AllChunks.ShouldBe([ChunkId.Of("abc"u8)]);
        row.Encoded.ToArray().ShouldBe(Manifest);

        var loader = new RowLoader((LargeRow)row.Large);
        loader.Consume("abc"u8);
        loader.TryEnd().ShouldBeTrue();

        row.Value.ToArray().ShouldBe("abcd"u8.ToArray());
    }

    [Fact]
    public void A_truncated_manifest_fails_to_load()
    {
        for (int length = 1; length < Manifest.Length; length++)
        {
            if (!RowView.TryDecode(Written, Manifest.AsSpan(0, length), out RowView row))
                continue;
            var loader = new RowLoader((LargeRow)row.Large!);
            loader.Consume("abc"u8);
            loader.TryEnd().ShouldBeFalse();
        }
    }

    /// <summary>
    /// Another data center has appended to the value. Its write is based either on an older version than the manifest's
    /// (4), or on an unchunked copy of the same version (5).
    /// </summary>
    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void An_append_replaces_a_manifest_only_if_it_is_based_on_the_version_of_the_manifest(ulong baseStamp, bool isReplaced)
    {
        using ByteWriter bytes = new(), combined = new();
        Version version = RowWriter.StringCell(bytes, new Version(9, 1), new Version(baseStamp, 1), "other"u8);
        RowView.TryDecode(version, bytes.Written, out RowView other).ShouldBeTrue();
        RowView.TryDecode(Written, Manifest, out RowView manifest).ShouldBeTrue();

        RowMerge.Merge(manifest, other, combined, out _).ShouldBe(isReplaced ? MergeOutcome.TookRight : MergeOutcome.KeptLeft);
        RowMerge.Merge(other, manifest, combined, out _).ShouldBe(isReplaced ? MergeOutcome.KeptLeft : MergeOutcome.TookRight);
        RowMerge.ContainsWrite(manifest, other).ShouldBeFalse();
    }

    [Fact]
    public void Inserting_bytes_changes_only_a_few_chunks()
    {
        var random = new SeededRandom(1);
        byte[] bytes = [.. Enumerable.Range(0, 200_000).Select(_ => (byte)random.Below(256))];

        ChunkId[] before = ChunksOf(bytes), after = ChunksOf(bytes.AsMemory(0, 50_000), new byte[7], bytes.AsMemory(50_000));

        before.Length.ShouldBeInRange(150, 250);
        after.Sum(static chunk => chunk.Length).ShouldBe(bytes.Length + 7);
        after.Except(before).Count().ShouldBeInRange(1, 5);
    }

    private static ChunkId[] ChunksOf(params ReadOnlyMemory<byte>[] pieces) => [.. new Chunker(1_024).Split(pieces).Select(static chunk => ChunkId.Of(chunk.Span))];
}
