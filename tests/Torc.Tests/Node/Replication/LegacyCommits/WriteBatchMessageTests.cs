using Torc.Base;
using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.LegacyCommits;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.LegacyCommits;

public sealed class WriteBatchMessageTests
{
    private const ushort Partition = 3;
    private static readonly RequestId Name = new(2, 77 << 16);

    [Fact]
    public void A_set_arrives_as_it_was_sent()
    {
        WriteBatchMessage.TryRead(Message(BatchStep.Store), out WriteBatchMessage read).ShouldBeTrue();

        (read.Operation, read.Step, read.Name).ShouldBe((9UL, BatchStep.Store, Name));
        read.Batch!.Entries
            .Select(static part => (part.Keyspace, Text(part.Key), part.Stamp, Text(part.View().Value)))
            .ShouldBe([(0, "a", At(80), "one"), (1, "b", At(81), "")]);
        WriteBatchMessage.TryRead(Message(BatchStep.End), out read).ShouldBeTrue();
        (read.Name, read.Batch).ShouldBe((Name, null));
    }

    [Theory]
    [InlineData((byte)BatchStep.Store)]
    [InlineData((byte)BatchStep.Apply)]
    public void What_is_cut_or_too_long_is_no_set(byte step)
    {
        byte[] body = Message((BatchStep)step).Body.ToArray();
        for (int length = 0; length < body.Length; length++)
            WriteBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, body.AsSpan(0, length)), out _).ShouldBeFalse();
        WriteBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, [.. body, 0]), out _).ShouldBeFalse();
    }

    /// <summary>A corrupt message must be either rejected or decoded into entries that are safe to use.</summary>
    [Fact]
    public void Turned_bits_do_no_harm()
    {
        byte[] body = Message(BatchStep.ApplyFull).Body.ToArray();
        var random = new SeededRandom(5);
        int taken = 0;
        for (int round = 0; round < 20_000; round++)
        {
            byte[] turned = [.. body];
            for (int bit = random.Below(4); bit >= 0; bit--)
                turned[random.Below(turned.Length)] ^= (byte)(1 << random.Below(8));
            if (!WriteBatchMessage.TryRead(new PeerMessage(PeerMessageKind.ChangeSet, Partition, 1, turned), out WriteBatchMessage read))
                continue;
            taken++;
            foreach (BatchEntry part in read.Batch?.Entries ?? [])
                part.View().MaxVersion.ShouldBe(part.Stamp);
        }
        taken.ShouldBeGreaterThan(0);
    }

    private static PeerMessage Message(BatchStep step)
    {
        using var first = new ByteWriter();
        RowWriter.String(first, At(80), "one"u8, 0);
        using var second = new ByteWriter();
        RowWriter.Tombstone(second, At(81));
        var set = new WriteBatch(Name, Partition,
        [
            new BatchEntry(0, [(byte)'a'], At(80), first.Written.ToArray()),
            new BatchEntry(1, [(byte)'b'], At(81), second.Written.ToArray())
        ]);
        var to = new PeerBuffer();
        WriteBatchMessage.Write(to, 9, step, set);
        var reader = new PeerMessageReader(to.Seal()[PeerFrame.HeaderBytes..]);
        reader.TryRead(out PeerMessage message).ShouldBeTrue();
        return message;
    }

    private static Version At(ulong stamp) => new(stamp, 1);

    private static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.ASCII.GetString(bytes);
}
