using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Core.Rows.Trees;

namespace Torc.Tests.Core.Rows.Trees;

/// <summary>
/// Applies the same random patches to a paged stream and to a contiguous one, and compares their bytes.
/// </summary>
public sealed class PagedStreamTests : INodeSource
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_paged_stream_matches_a_contiguous_one_after_patches_and_rollbacks(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        var cache = new NodeCache(new TreeShape(LeafBytesMax: 96, ChildrenMax: 4));
        var paged = new PagedStream(new TreeRoots(default, default), cache, this);
        paged.LoadPinnedData();
        byte[] value = Change(paged, [], random);
        for (int step = 0; step < 2_000; step++)
        {
            if (random.Chance(0.2))
            {
                Action undo = paged.BeginDraft();
                Change(paged, Change(paged, value, random), random);
                undo();
                CheckContent(paged, value);
            }
            value = Change(paged, value, random);
        }
    }

    PageFault INodeSource.Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes) =>
        throw new InvalidOperationException("all nodes are in memory");

    private static byte[] Change(PagedStream paged, byte[] before, SeededRandom random)
    {
        using var patch = new ByteWriter();
        using var after = new ByteWriter();
        WriteEdit(new StreamView(before), random, patch);
        ValuePatch.Apply(RowKind.Stream, before, patch.Written, after);
        if (before.Length > 0 && random.Chance(0.3))
        {
            // A replica that stores the stream contiguously sends byte ranges that ignore block boundaries.
            patch.Clear();
            var writer = new PatchWriter(patch);
            writer.WriteDiff(0, ContentOf(before), ContentOf(after.Written));
            writer.Header().Write(after.Written[..new StreamHeader(after.Written).EncodedLength]);
        }
        paged.TryApply(new ValuePatch(patch.Written)).ShouldBeTrue();
        CheckContent(paged, after.Written);
        return after.Written.ToArray();
    }

    private static void WriteEdit(in StreamView stream, SeededRandom random, ByteWriter patch)
    {
        var edit = new StreamEdit(stream);
        if (random.Chance(0.5))
        {
            var fields = new NewStreamFields();
            fields.Begin(1);
            fields.Add("f"u8, new byte[random.Below(40)]);
            edit.Add(stream.LastId.Next, fields, blockEntriesMax: 3);
        }
        if (random.Chance(0.1))
            edit.Trim(new StreamTrim(random.Below(20), default, ByWholeBlocks: false, RemovedMax: 0));
        byte[] name = [(byte)random.Below(3)];
        StreamGroups groups = stream.GroupList;
        using StreamGroup group = groups.MoveTo(name) ? groups.Open() : StreamGroup.Create(default, 0);
        if (group.Consumers.IsEmpty)
            group.AddConsumer("c"u8, nowMs: 1);
        for (int left = random.Below(12); left > 0; left--)
        {
            var id = new StreamId((ulong)random.Below(300), 0);
            if (!group.RemovePending(id))
                group.Assign(id, consumer: 0, deliveredMs: random.Below(1 << 30), deliveries: 1);
        }
        if (random.Chance(0.3))
            group.MoveToBlocks(inlineMax: 4, backlogMax: 20, movedMax: 100);
        if (random.Chance(0.8))
            edit.SetGroup(name, random.Chance(0.03) ? null : group);
        edit.WritePatch(patch);
    }

    private static ReadOnlySpan<byte> ContentOf(ReadOnlySpan<byte> value) =>
        value[ValuePatch.HeaderBytesOf(RowKind.Stream, value)..];

    private static void CheckContent(PagedStream paged, ReadOnlySpan<byte> value)
    {
        byte[] content = new byte[paged.Content.Length];
        paged.Content.CopyTo(0, content);
        Convert.ToHexString(content).ShouldBe(Convert.ToHexString(ContentOf(value)));
        long blocksLength = new StreamHeader(value).BlocksLength;
        paged.Main.Length.ShouldBe(blocksLength);
        paged.Content.HashSum.ShouldBe(LargeStream.HashSumOf(content, (int)blocksLength));
    }
}
