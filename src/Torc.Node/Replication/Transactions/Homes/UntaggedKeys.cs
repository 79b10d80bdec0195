namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Contended keys that transactions use together, but that different shards or replicas store because they have no hash
/// tag.
/// <code>database u8 | prefix blob | count u8 | example blobs</code>
/// </summary>
/// <param name="Database">The database number that clients use.</param>
/// <param name="Prefix">The keys' common prefix up to its last separator, or empty if they have none.</param>
/// <param name="Examples">A few of the keys, each cut off at <see cref="NameBytesMax"/>.</param>
public sealed record UntaggedKeys(int Database, byte[] Prefix, IReadOnlyList<byte[]> Examples)
{
    public const int NameBytesMax = 128, ExamplesMax = 3;

    /// <summary>Returns null if the bytes are malformed.</summary>
    internal static UntaggedKeys? Read(ref ByteReader from)
    {
        byte database = from.ReadByte();
        byte[] prefix = from.ReadBlob().ToArray();
        var examples = new byte[from.ReadByte()][];
        for (int index = 0; index < examples.Length; index++)
            examples[index] = from.ReadBlob().ToArray();
        return from.Failed ? null : new UntaggedKeys(database, prefix, examples);
    }

    internal void Write(ByteWriter to)
    {
        to.WriteByte((byte)Database);
        to.WriteBlob(Prefix);
        to.WriteByte((byte)Examples.Count);
        foreach (byte[] example in Examples)
            to.WriteBlob(example);
    }
}
