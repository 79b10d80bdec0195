using Torc.Base;
using Torc.Search.Documents;

namespace Torc.Sql.Tables;

/// <summary>Encodes and decodes the fields of a hash, sorted by name so that equal hashes have equal bytes.</summary>
internal static class HashFields
{
    public static SortedDictionary<byte[], byte[]> Of(IEnumerable<(byte[] Name, byte[] Value)> pairs)
    {
        var fields = new SortedDictionary<byte[], byte[]>(BytesComparer.Instance);
        foreach ((byte[] name, byte[] value) in pairs)
            fields[name] = value;
        return fields;
    }

    public static SortedDictionary<byte[], byte[]> Read(byte[]? document)
    {
        SortedDictionary<byte[], byte[]> fields = Of([]);
        foreach (Document.Pair pair in Document.OfPairs(document))
            fields[pair.Name.ToArray()] = pair.Value.ToArray();
        return fields;
    }

    public static byte[] Write(SortedDictionary<byte[], byte[]> fields)
    {
        using var document = new ByteWriter();
        foreach ((byte[] name, byte[] value) in fields)
        {
            document.WriteBlob(name);
            document.WriteBlob(value);
        }
        return document.Written.ToArray();
    }
}
