using Torc.Core.Cells;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Memcached;

/// <summary>
/// The CAS values of memcached items. They are hashes, so every node computes the same value, but they do not increase.
/// The row's version would not work, because it changes when a row is touched or rewritten, and coalesced writes share
/// one version.
/// </summary>
internal static class ItemCas
{
    /// <summary>Clients that keep numbers as doubles hold so many.</summary>
    private const int Bits = 53;

    /// <summary>Longer values never share a version.</summary>
    private const int HashedBytesMax = 128 * 1024;

    /// <summary>For what a change writes.</summary>
    public static ulong Draw(in WriteContext context, in ItemOptions options)
    {
        RequestId name = context.Request.RequestId;
        ulong write = StableHash.Combine(Hash(context.Stamp) ^ context.StampSalt, name.Node);
        return options.NewCas != 0 ? options.NewCas : Fit(StableHash.Combine(write, name.Number));
    }

    /// <summary>Of a live string. One that a Redis command wrote has none stored: its number follows from its version and its bytes.</summary>
    public static ulong Of(in RowView row)
    {
        if (row.Attributes is { IsNone: false } stored)
            return stored.Cas;
        ulong version = Hash(row.ContentVersion);
        return Fit(row.IsLoaded && row.ValueLength <= HashedBytesMax ? StableHash.Hash64(row.Value, version) : version);
    }

    private static ulong Hash(Version version) => StableHash.Combine(version.Stamp, version.ActorValue);

    private static ulong Fit(ulong hash) => Math.Max(1, hash >> (64 - Bits));
}
