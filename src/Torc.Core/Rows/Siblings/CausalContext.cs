namespace Torc.Core.Rows.Siblings;

/// <summary>
/// A version vector that records which values of a key have been seen. For each coordinator (actor), it holds the
/// timestamp of the latest write seen, which implies all earlier ones. A dot is the version of a single write.
/// <code>| count varint | each: actor u64, stamp u64 |</code>
/// </summary>
public sealed class CausalContext
{
    private readonly SortedDictionary<ulong, ulong> _stamps = [];

    /// <summary>The greatest version that this context covers.</summary>
    public Version Newest { get; private set; }

    public bool Covers(Version dot) => _stamps.TryGetValue(dot.ActorValue, out ulong stamp) && stamp >= dot.Stamp;

    public void Add(Version dot)
    {
        _stamps[dot.ActorValue] = Math.Max(_stamps.GetValueOrDefault(dot.ActorValue), dot.Stamp);
        Newest = Version.Max(Newest, dot);
    }

    public void Add(CausalContext other)
    {
        foreach ((ulong actor, ulong stamp) in other._stamps)
            Add(new Version(stamp, actor));
    }

    /// <summary>
    /// Merges in a context that <see cref="Write"/> encoded. Truncated input marks the reader as failed.
    /// </summary>
    public void Read(ref ByteReader from)
    {
        for (ulong left = Varint.Read(ref from); left > 0; left--)
        {
            ulong actor = from.ReadUInt64(), stamp = from.ReadUInt64();
            if (from.Failed)
                return;
            Add(new Version(stamp, actor));
        }
    }

    /// <param name="to">Receives the encoded context.</param>
    /// <param name="rowBase">
    /// The version of the row's last full overwrite. Older entries are omitted, because their values are gone.
    /// </param>
    public void Write(ByteWriter to, Version rowBase)
    {
        KeyValuePair<ulong, ulong>[] kept = [.. _stamps.Where(entry => new Version(entry.Value, entry.Key) >= rowBase)];
        Varint.Write(to, (ulong)kept.Length);
        foreach ((ulong actor, ulong stamp) in kept)
        {
            to.WriteUInt64(actor);
            to.WriteUInt64(stamp);
        }
    }
}
