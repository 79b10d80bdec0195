using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Memcached;

/// <summary>
/// The CAS values of memcached items. They are hashes, so every node computes the same value, but they do not increase.
/// The row's version would not work, because it changes when a row is touched or rewritten, and coalesced writes share
/// one version.
/// </summary>
internal static class ItemCas
{
    /// <summary>
    /// CAS values have 53 bits, so that clients that store numbers as doubles can represent them exactly.
    /// </summary>
    private const int Bits = 53;

    /// <summary>
    /// Longer values are not hashed. Their writes are never coalesced, so the version alone identifies them.
    /// </summary>
    private const int HashedBytesMax = 128 * 1024;

    /// <summary>
    /// Returns the CAS value for a write: the client's NEWCAS, or a hash of the timestamp and request ID.
    /// </summary>
    public static ulong ForWrite(in WriteContext context, in ItemOptions options)
    {
        RequestId requestId = context.Request.RequestId;
        // Inside a transaction the timestamp is provisional, and only the salt makes it unique.
        ulong write = StableHash.Combine(Hash(context.Stamp) ^ context.StampSalt, requestId.Node);
        return options.NewCas != 0 ? options.NewCas : ToCas(StableHash.Combine(write, requestId.Number));
    }

    /// <summary>
    /// Returns the CAS value of a live string. A string written by a Redis command has no stored CAS value, so it is
    /// derived from the version and the contents.
    /// </summary>
    public static ulong Of(in RowView row)
    {
        if (row.Attributes is { IsNone: false } stored)
            return stored.Cas;
        ulong version = Hash(row.ContentVersion);
        return ToCas(row.IsLoaded && row.ValueLength <= HashedBytesMax ? StableHash.Hash64(row.Value, version) : version);
    }

    private static ulong Hash(Version version) => StableHash.Combine(version.Stamp, version.ActorValue);

    private static ulong ToCas(ulong hash) => Math.Max(1, hash >> (64 - Bits));
}
