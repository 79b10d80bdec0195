using System.Buffers.Text;
using Torc.Core.Rows.Siblings;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The text form of a <see cref="CausalContext"/>, which clients get from TORC.GET and pass to TORC.PUT. It is
/// base64url, with a checksum that covers the key and its database, so a context of another key is rejected. The empty
/// string is the context of a client that has read no values.
/// </summary>
internal static class ContextText
{
    private const int BytesMax = 64 * 1024;

    public static byte[] Of(SiblingSet siblings, byte keyspace, ReadOnlySpan<byte> key)
    {
        using var bytes = new ByteWriter();
        siblings.WriteContext(bytes);
        bytes.WriteUInt32(ChecksumOf(bytes.Written, keyspace, key));
        return Base64Url.EncodeToUtf8(bytes.Written);
    }

    /// <summary>Parses a context. Returns null if the text is malformed or belongs to another key.</summary>
    public static CausalContext? Read(ReadOnlySpan<byte> text, byte keyspace, ReadOnlySpan<byte> key)
    {
        var context = new CausalContext();
        if (text.IsEmpty)
            return context;
        if (text.Length > BytesMax || !Base64Url.IsValid(text, out int length) || length <= sizeof(uint))
            return null;
        byte[] bytes = Base64Url.DecodeFromUtf8(text);
        var from = new ByteReader(bytes);
        context.Read(ref from);
        return from.ReadUInt32() == ChecksumOf(bytes.AsSpan(..^sizeof(uint)), keyspace, key) && from.IsFullyRead ? context : null;
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> bytes, byte keyspace, ReadOnlySpan<byte> key) =>
        (uint)StableHash.Hash64(bytes, StableHash.Hash64(key, keyspace));
}
