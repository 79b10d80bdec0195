namespace Torc.Core.Cells.Siblings;

/// <summary>
/// A version vector: which values of a key somebody has seen. For each coordinator the stamp of its latest one, which stands for its earlier ones too.
/// <code>| count varint | each: actor u64, stamp u64 |</code>
/// </summary>
public sealed class CausalContext
{
    private readonly SortedDictionary<ulong, ulong> _stamps = [];

    /// <summary>No value that it covers is above it.</summary>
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

    /// <summary>Adds what <see cref="Write"/> wrote; the reader tells whether it was that.</summary>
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

    /// <param name="to">Gets the bytes.</param>
    /// <param name="rowBase">What lies below it is gone anyway, and left out.</param>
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
