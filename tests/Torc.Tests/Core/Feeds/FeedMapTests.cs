using System.Text;
using Torc.Base;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Tests.Node;

namespace Torc.Tests.Core.Feeds;

/// <summary>
/// Tests change feeds in the cluster map, and the key names of their streams and outboxes. An outbox holds a key's
/// changes until they are relayed to a stream.
/// </summary>
public sealed class FeedMapTests
{
    private static readonly FeedDefinition Feed = new(0, "f", 2, 0, [(byte)'p'])
    {
        Streams = 3,
        Values = FeedValues.Old,
        HasSnapshot = true,
        MaxAgeSeconds = 5,
        MaxBytes = 6,
        StartMs = 7,
        Fault = FeedFault.LostWrites,
    };

    private readonly ClusterMap _map = new LoopCluster(1, replicas: 1)[0].Node.View.Map!;

    [Fact]
    public void The_encoding_is_frozen_and_corrupt_input_is_refused_or_canonical()
    {
        byte[] bytes = Encode(FeedSteps.RecordSnapshot(FeedSteps.Add(_map, Feed), id: 2, partitions: 4));

        Convert.ToHexString(bytes).ShouldEndWith("0000000000000000" + "0200000000000000" + "0100000066" + "0202"
            + "0100000070" + "0103000201" + "0500000000000000" + "0600000000000000" + "0700000000000000" + "040001");
        ClusterMap.TryDecode(bytes, out ClusterMap? decoded).ShouldBeTrue();
        Encode(decoded).ShouldBe(bytes);
        ClusterMap.TryDecode([ClusterLevel.Feeds - 1, .. bytes[1..]], out _).ShouldBeFalse();
        for (int at = Encode(_map).Length + 1; at < bytes.Length; at++)
        {
            ClusterMap.TryDecode(bytes.AsSpan(0, at), out _).ShouldBeFalse();
            byte[] damaged = [.. bytes];
            damaged[at] ^= 0x82;
            if (ClusterMap.TryDecode(damaged, out decoded))
                Encode(decoded).ShouldBe(damaged);
        }
    }

    [Fact]
    public void A_new_feed_starts_after_a_removed_one_even_if_the_clock_is_behind()
    {
        ClusterMap without = FeedSteps.Remove(FeedSteps.Add(_map, Feed), id: 2, lastMs: 100);
        ClusterMap.TryDecode(Encode(without), out ClusterMap? decoded).ShouldBeTrue();

        FeedDefinition next = FeedSteps.Add(decoded, Feed).Feeds.All.Single();

        (next.Id, next.StartMs).ShouldBe((4UL, 101L));
    }

    [Fact]
    public void An_outbox_has_the_slot_of_its_key()
    {
        IEnumerable<byte[]> keysInAllSlots = Enumerable.Range(0, 1 << 16).Select(BitConverter.GetBytes);
        foreach (byte[] key in keysInAllSlots.Concat(",{},a{b}c,}{,{}{a}".Split(',').Select(Encoding.ASCII.GetBytes)))
        {
            byte[] outbox = FeedKeys.OutboxKey('}', key);
            Assert.True(FeedKeys.TryParseOutbox(outbox, out ulong id, out ReadOnlySpan<byte> parsed)
                && id == '}' && parsed.SequenceEqual(key) && Slots.Of(outbox) == Slots.Of(key));
        }
    }

    [Theory]
    [InlineData("__feed__:f:2", true)]
    [InlineData("__feed__:f:3", false)]
    [InlineData("__feed__:f:02", false)]
    [InlineData("__feed__:f:", false)]
    [InlineData("__feed__:g:0", false)]
    [InlineData("__feed__:0", false)]
    public void A_stream_has_exactly_one_name(string key, bool isStream) =>
        FeedSteps.Add(_map, Feed).Feeds.TryFindStream(2, Encoding.ASCII.GetBytes(key), out _, out _).ShouldBe(isStream);

    private static byte[] Encode(ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        return bytes.Written.ToArray();
    }
}
