using System.Buffers.Binary;
using Torc.Base;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Cluster.Peers;

// One test measures the memory of the whole process, so no other test may run in parallel.
[Collection(nameof(PeerFrameTests))]
[CollectionDefinition(nameof(PeerFrameTests), DisableParallelization = true)]
public class PeerFrameTests
{
    /// <summary>The number of random and mutated frames in the fuzz test.</summary>
    private const int HostileFramesTotal = 1_000_000;
    private const long MemoryGrowthBytesMax = 64L << 20;

    [Fact]
    public void Every_kind_of_message_round_trips_through_a_frame()
    {
        byte[] frame = PeerMessages.OfEveryKind();
        PeerFrame.TryReadHeader(frame, out int length, out uint checksum).ShouldBeTrue();
        length.ShouldBe(frame.Length - PeerFrame.HeaderBytes);
        ReadOnlySpan<byte> messages = frame.AsSpan(PeerFrame.HeaderBytes);
        PeerFrame.Verify(messages, checksum).ShouldBeTrue();
        var reader = new PeerMessageReader(messages);
        var kinds = new List<PeerMessageKind>();
        while (reader.TryRead(out PeerMessage message))
        {
            PeerMessages.Decode(message).ShouldBeTrue($"{message.Kind}");
            kinds.Add(message.Kind);
        }
        reader.Failed.ShouldBeFalse();
        kinds.Count.ShouldBe(27);
    }

    [Fact]
    public void A_flipped_bit_anywhere_fails_the_checksum_or_the_header()
    {
        byte[] frame = PeerMessages.OfEveryKind();
        for (int bit = 0; bit < frame.Length * 8; bit++)
        {
            frame[bit / 8] ^= (byte)(1 << bit % 8);
            bool accepted = PeerFrame.TryReadHeader(frame, out int length, out uint checksum)
                && length == frame.Length - PeerFrame.HeaderBytes
                && PeerFrame.Verify(frame.AsSpan(PeerFrame.HeaderBytes), checksum);
            accepted.ShouldBeFalse($"bit {bit}");
            frame[bit / 8] ^= (byte)(1 << bit % 8);
        }
    }

    [Fact]
    public void A_truncated_frame_yields_only_complete_messages()
    {
        byte[] messages = PeerMessages.OfEveryKind().AsSpan(PeerFrame.HeaderBytes).ToArray();
        for (int cut = 0; cut < messages.Length; cut++)
        {
            var reader = new PeerMessageReader(messages.AsSpan(0, cut));
            int taken = 0;
            while (reader.TryRead(out PeerMessage message))
                taken += PeerFrame.MessageHeaderBytes + message.Body.Length;
            (taken <= cut).ShouldBeTrue();
            reader.Failed.ShouldBe(taken != cut, $"cut at {cut}");
        }
    }

    [Fact]
    public void A_million_hostile_frames_neither_throw_nor_grow_memory()
    {
        const ulong seed = 20261123;
        var random = new SeededRandom(seed);
        byte[] valid = PeerMessages.OfEveryKind().AsSpan(PeerFrame.HeaderBytes).ToArray();
        var bytes = new byte[valid.Length * 2];
        long before = GC.GetTotalMemory(forceFullCollection: true);
        long accepted = 0;
        for (int i = 0; i < HostileFramesTotal; i++)
        {
            int length = Mutate(random, valid, bytes);
            var reader = new PeerMessageReader(bytes.AsSpan(0, length));
            while (reader.TryRead(out PeerMessage message))
                accepted += PeerMessages.Decode(message) ? 1 : 0;
        }
        long growth = GC.GetTotalMemory(forceFullCollection: true) - before;
        growth.ShouldBeLessThan(MemoryGrowthBytesMax, $"seed {seed}");
        accepted.ShouldBeGreaterThan(HostileFramesTotal / 10, "enough messages must survive to exercise the decoders");
    }

    [Fact]
    public void A_greeting_round_trips_and_an_invalid_one_is_refused_with_a_reason()
    {
        using var writer = new ByteWriter();
        var greeting = new PeerGreeting(3, 4711, 0xABCDEF, 99, new UInt128(0x1122334455667788, 0x99AABBCCDDEEFF00), HasSecret: true);
        greeting.Encode(writer);
        writer.Length.ShouldBe(PeerGreeting.LengthOf(writer.Written));
        PeerGreeting.TryDecode(writer.Written, out string problem).ShouldBe(greeting);
        problem.ShouldBe("");

        byte[] damaged = writer.Written.ToArray();
        damaged[20] ^= 1;
        PeerGreeting.TryDecode(damaged, out problem).ShouldBeNull();
        problem.ShouldContain("checksum");
        damaged[8] = 9;
        PeerGreeting.TryDecode(damaged, out problem).ShouldBeNull();
        problem.ShouldContain("protocol version 9");
        PeerGreeting.TryDecode("GET / HTTP/1.1\r\nHost: localhost:7379\r\n"u8, out problem).ShouldBeNull();
        problem.ShouldContain("not a Torc handshake");
    }

    [Fact]
    public void A_greeting_carries_the_restart_history_and_the_cluster_client_port()
    {
        using var writer = new ByteWriter();
        LogRun[] runs = [.. Enumerable.Range(1, LogRuns.CountMax).Select(static run => new LogRun((ulong)run, run * 100))];
        var greeting = new PeerGreeting(3, 4711, 0xABCDEF, LogRuns.CountMax)
        {
            Runs = new LogRuns(runs),
            LogOfPeer = new LogPosition(1, 2, 3),
            ClusterPort = 16379
        };
        greeting.Encode(writer);
        writer.Length.ShouldBeLessThanOrEqualTo(PeerGreeting.BytesMax);
        PeerGreeting.TryDecode(writer.Written, out _).ShouldBe(greeting);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6479)]
    public void A_greeting_and_a_relayed_status_carry_the_Sentinel_ports(int replicaPort)
    {
        using var writer = new ByteWriter();
        var sentinel = new SentinelInfo(26379, 1_800_000_000_000) { ReplicaPort = replicaPort };
        var greeting = new PeerGreeting(3, 4711, 0xABCDEF, 9) { Sentinel = sentinel };
        greeting.Encode(writer);
        PeerGreeting.TryDecode(writer.Written, out _).ShouldBe(greeting);

        writer.Clear();
        RelayedStatus.WriteGroup(writer, [3], new RelayedStatus(7, []) { Sentinel = sentinel });
        var reader = new ByteReader(writer.Written);
        RelayedStatus.TryReadGroup(ref reader, 8, out _, out RelayedStatus? status).ShouldBeTrue();
        status!.Sentinel.ShouldBe(sentinel);
        reader.Remaining.ShouldBe(0);
    }

    /// <summary>The first release with this protocol version sent such greetings.</summary>
    [Fact]
    public void A_greeting_without_a_restart_history_is_accepted()
    {
        using var writer = new ByteWriter();
        var greeting = new PeerGreeting(3, 4711, 0xABCDEF, 9) { Runs = new LogRuns(new LogRun(9, 1234)) };
        greeting.Encode(writer);
        byte[] shorter = [.. writer.Written[..(PeerGreeting.BytesMin - sizeof(uint))], .. new byte[sizeof(uint)]];
        BinaryPrimitives.WriteUInt16LittleEndian(shorter.AsSpan(10), (ushort)shorter.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(
            shorter.AsSpan(shorter.Length - sizeof(uint)),
            Crc32C.Compute(shorter.AsSpan(0, shorter.Length - sizeof(uint))));
        PeerGreeting.TryDecode(shorter, out _).ShouldBe(greeting);
    }

    [Fact]
    public void Large_output_is_split_into_several_frames()
    {
        var buffer = new PeerBuffer();
        byte[] reply = new byte[300_000];
        for (int i = 0; i < 10; i++)
            ForwardReply.Write(buffer, PeerMessages.Partition, (ulong)i, refused: false, reply);
        ReadOnlySpan<byte> rest = buffer.Seal();
        int frames = 0, messages = 0;
        while (!rest.IsEmpty)
        {
            PeerFrame.TryReadHeader(rest, out int length, out uint checksum).ShouldBeTrue();
            ReadOnlySpan<byte> body = rest.Slice(PeerFrame.HeaderBytes, length);
            PeerFrame.Verify(body, checksum).ShouldBeTrue();
            var reader = new PeerMessageReader(body);
            while (reader.TryRead(out _))
                messages++;
            frames++;
            rest = rest[(PeerFrame.HeaderBytes + length)..];
        }
        messages.ShouldBe(10);
        frames.ShouldBe(3);
    }

    /// <summary>
    /// Writes the valid frame with some bytes changed, truncated or duplicated, or occasionally random bytes. Returns
    /// the length.
    /// </summary>
    private static int Mutate(SeededRandom random, byte[] valid, byte[] into)
    {
        if (random.Chance(0.1))
        {
            int noise = random.Below(into.Length);
            random.Fill(into.AsSpan(0, noise));
            return noise;
        }
        valid.CopyTo(into, 0);
        int length = valid.Length;
        for (int changes = 1 + random.Below(4); changes > 0; changes--)
        {
            int at = random.Below(length);
            switch (random.Below(3))
            {
                case 0:
                    into[at] = (byte)random.Next();
                    break;
                case 1:
                    length = Math.Max(1, at);
                    break;
                default:
                    int copied = Math.Min(random.Below(64), Math.Min(length - at, into.Length - length));
                    into.AsSpan(at, copied).CopyTo(into.AsSpan(length));
                    length += copied;
                    break;
            }
        }
        return length;
    }
}
