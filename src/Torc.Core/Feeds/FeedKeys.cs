// The keys of a change feed's rows. An outbox queues one key's changes until they are relayed to a stream. The numbers
// below are sizes in bytes.
//
//   stream   __feed__:NAME:INDEX                 in the feed's database
//   outbox   '{' tag 2 '}' | feed ID 8 | key     in the outbox keyspace, which clients cannot select
//
// A key has one outbox for each feed that covers it. The tag is chosen so that the outbox has the key's hash slot, and
// therefore its replicas and its shard. The key itself cannot serve as the tag, because it may contain braces.

using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Torc.Core.Maps;

namespace Torc.Core.Feeds;

public static class FeedKeys
{
    public const byte OutboxKeyspace = KeyspaceSettings.OutboxId;

    /// <summary>How much longer the key of an outbox is than the key that it belongs to.</summary>
    public const int OutboxHeaderBytes = FeedIdAt + sizeof(ulong);

    private const int FeedIdAt = 4;

    public static ReadOnlySpan<byte> StreamPrefix => "__feed__:"u8;

    private static ushort[] TagsBySlot => field ??= FindTags();

    /// <summary>Whether a stream could have this key. No feed covers such a key.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> key) => TryParseStream(key, out _, out _);

    public static byte[] StreamKey(FeedDefinition feed, int index) => StreamKey(feed.Name, index);

    public static byte[] StreamKey(string name, int index) =>
        [.. StreamPrefix, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{name}:{index}"))];

    /// <summary>The index of the stream that gets a key's changes. Keys with one hash tag share a stream.</summary>
    public static int StreamOf(FeedDefinition feed, ReadOnlySpan<byte> key) =>
        feed.Streams == 1 ? 0 : Slots.Of(key) % feed.Streams;

    /// <summary>Parses the key of a stream, whether or not the feed exists.</summary>
    public static bool TryParseStream(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> name, out int index)
    {
        name = default;
        index = 0;
        int colon = key.StartsWith(StreamPrefix) ? key.LastIndexOf((byte)':') : -1;
        if (colon <= StreamPrefix.Length)
            return false;
        name = key[StreamPrefix.Length..colon];
        ReadOnlySpan<byte> digits = key[(colon + 1)..];
        return digits is not [(byte)'0', _, ..] && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9')
            && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out index)
            && index < FeedDefinition.StreamsMax && FeedDefinition.IsValidName(name);
    }

    public static byte[] OutboxKey(ulong feedId, ReadOnlySpan<byte> key)
    {
        var outbox = new byte[OutboxHeaderBytes + key.Length];
        outbox[0] = (byte)'{';
        BinaryPrimitives.WriteUInt16LittleEndian(outbox.AsSpan(1), TagsBySlot[Slots.Of(key)]);
        outbox[3] = (byte)'}';
        BinaryPrimitives.WriteUInt64LittleEndian(outbox.AsSpan(FeedIdAt), feedId);
        key.CopyTo(outbox.AsSpan(OutboxHeaderBytes));
        return outbox;
    }

    public static bool TryParseOutbox(ReadOnlySpan<byte> outbox, out ulong feedId, out ReadOnlySpan<byte> key)
    {
        bool isOutbox = outbox.Length >= OutboxHeaderBytes && outbox is [(byte)'{', _, _, (byte)'}', ..];
        feedId = isOutbox ? BinaryPrimitives.ReadUInt64LittleEndian(outbox[FeedIdAt..]) : 0;
        key = isOutbox ? outbox[OutboxHeaderBytes..] : default;
        return isOutbox;
    }

    private static ushort[] FindTags()
    {
        var tags = new ushort[Slots.Count];
        Span<byte> bytes = stackalloc byte[sizeof(ushort)];
        for (int tag = 0; tag <= ushort.MaxValue; tag++)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)tag);
            if (!bytes.Contains((byte)'}'))
                tags[Slots.Of(bytes)] = (ushort)tag;
        }
        return tags;
    }
}
