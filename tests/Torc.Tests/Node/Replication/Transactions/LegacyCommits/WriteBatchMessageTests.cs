using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions.LegacyCommits;

public sealed class WriteBatchMessageTests
{
    private const ushort Partition = 3;
    private static readonly RequestId Id = new(2, 77 << 16);

    [Fact]
    public void A_batch_round_trips()
    {
        LegacyBatchMessage.TryRead(Message(BatchStep.Store), out LegacyBatchMessage read).ShouldBeTrue();

        (read.Operation, read.Step, read.BatchId).ShouldBe((9UL, BatchStep.Store, Id));
        read.Batch!.Entries
            .Select(static entry => (entry.Keyspace, Text(entry.Key), entry.Stamp, Text(entry.View().Value)))
            .ShouldBe([(0, "a", At(80), "one"), (1, "b", At(81), "")]);
        LegacyBatchMessage.TryRead(Message(BatchStep.End), out read).ShouldBeTrue();
        (read.BatchId, read.Batch).ShouldBe((Id, null));
    }

    [Theory]
    [InlineData((byte)BatchStep.Store)]
    [InlineData((byte)BatchStep.Apply)]
    public void A_truncated_or_overlong_message_is_rejected(byte step)
    {
        byte[] body = Message((BatchStep)step).Body.ToArray();
        for (int length = 0; length < body.Length; length++)
            LegacyBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, body.AsSpan(0, length)), out _).ShouldBeFalse();
        LegacyBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, [.. body, 0]), out _).ShouldBeFalse();
    }

    /// <summary>A corrupt message must be either rejected or decoded into entries that are safe to use.</summary>
    [Fact]
    public void Flipped_bits_never_produce_an_invalid_batch()
    {
        byte[] body = Message(BatchStep.ApplyFull).Body.ToArray();
        var random = new SeededRandom(5);
        int accepted = 0;
        for (int round = 0; round < 20_000; round++)
        {
            byte[] corrupted = [.. body];
            for (int bit = random.Below(4); bit >= 0; bit--)
                corrupted[random.Below(corrupted.Length)] ^= (byte)(1 << random.Below(8));
            if (!LegacyBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, corrupted), out LegacyBatchMessage read))
                continue;
            accepted++;
            foreach (BatchEntry entry in read.Batch?.Entries ?? [])
                entry.View().MaxVersion.ShouldBe(entry.Stamp);
        }
        accepted.ShouldBeGreaterThan(0);
    }

    private static PeerMessage Message(BatchStep step)
    {
        using var first = new ByteWriter();
        RowWriter.String(first, At(80), "one"u8, 0);
        using var second = new ByteWriter();
        RowWriter.Tombstone(second, At(81));
        var batch = new LegacyBatch(Id, Partition,
        [
            new BatchEntry(0, [(byte)'a'], At(80), first.Written.ToArray()),
            new BatchEntry(1, [(byte)'b'], At(81), second.Written.ToArray())
        ]);
        var to = new PeerBuffer();
        LegacyBatchMessage.Write(to, 9, step, batch);
        var reader = new PeerMessageReader(to.Seal()[PeerFrame.HeaderBytes..]);
        reader.TryRead(out PeerMessage message).ShouldBeTrue();
        return message;
    }

    private static Version At(ulong stamp) => new(stamp, 1);

    private static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.ASCII.GetString(bytes);
}
