using Torc.Protocols.Resp;

namespace Torc.Commands.PrefixIndexes;

/// <param name="Fingerprint">The hash of the key and its row's versions, so a write changes the ID.</param>
internal readonly record struct WatchValueId(byte Keyspace, ulong Fingerprint, RespProtocol Protocol);

/// <summary>
/// The values that a shard's slow TORC.WATCH tasks have read. A watch returns a partition's changes together, so
/// without this cache, every retry on a slow disk would time out at the same key.
/// </summary>
internal sealed class WatchValueCache
{
    private const long BytesMax = 32 << 20, EntryOverheadBytes = 128;
    private const long UnusedMicrosMax = 60_000_000;

    private readonly Dictionary<WatchValueId, Entry> _entries = [];
    private long _bytes;

    /// <summary>Caches an encoded value until the key or one of its fields expires, unless the cache is full.</summary>
    public void Add(WatchValueId id, byte[] key, byte[] encoded, long expiryMs, Instant now)
    {
        var entry = new Entry(key, encoded, expiryMs) { UsedMicros = now.MonotonicMicros };
        if (_bytes + entry.Bytes <= BytesMax && _entries.TryAdd(id, entry))
            _bytes += entry.Bytes;
    }

    /// <summary>Returns the encoded value, or null if it is not cached or has expired by the given time.</summary>
    public byte[]? Find(WatchValueId id, ReadOnlySpan<byte> key, long wallMs, Instant now)
    {
        if (!_entries.TryGetValue(id, out Entry? entry) || entry.ExpiryMs <= wallMs || !key.SequenceEqual(entry.Key))
            return null;
        entry.UsedMicros = now.MonotonicMicros;
        return entry.Encoded;
    }

    public void DropUnused(Instant now)
    {
        foreach ((WatchValueId id, Entry entry) in _entries)
        {
            if (now.MonotonicMicros - entry.UsedMicros > UnusedMicrosMax && _entries.Remove(id))
                _bytes -= entry.Bytes;
        }
        if (_entries.Count == 0)
            _entries.TrimExcess();
    }

    private sealed record Entry(byte[] Key, byte[] Encoded, long ExpiryMs)
    {
        public long UsedMicros { get; set; }

        public long Bytes => Key.Length + Encoded.Length + EntryOverheadBytes;
    }
}
