using System.Diagnostics.CodeAnalysis;
using Torc.Core.Maps;

namespace Torc.Core.Feeds;

/// <summary>
/// The change feeds' part of a cluster map. It is empty until the first feed is created. The numbers below are sizes in
/// bytes. RetiredMs is an upper bound on the time in the entry IDs of all removed feeds.
/// <code>
///  table: FeedTable.RetiredMs 8, then the feeds
///  feed:  ID 8, name, database 1, storage number 1, prefix, state 1, streams 2, values 1, snapshot 1,
///         maximum age 8, maximum bytes 8, start time 8, partitions in the snapshot 2, fault 1
/// </code>
/// </summary>
internal static class FeedTableCodec
{
    public static byte[] Encode(FeedTable table)
    {
        if (IsUnused(table))
            return [];
        using var to = new ByteWriter();
        to.WriteInt64(table.RetiredMs);
        foreach (FeedDefinition feed in table.All)
        {
            to.WriteUInt64(feed.Id);
            ClusterMapCodec.WriteText(to, feed.Name);
            to.WriteByte(feed.Database);
            to.WriteByte(feed.StorageId);
            to.WriteBlob(feed.Prefix);
            to.WriteByte((byte)feed.State);
            to.WriteUInt16((ushort)feed.Streams);
            to.WriteByte((byte)feed.Values);
            to.WriteByte(feed.HasSnapshot ? (byte)1 : (byte)0);
            to.WriteInt64(feed.MaxAgeSeconds);
            to.WriteInt64(feed.MaxBytes);
            to.WriteInt64(feed.StartMs);
            to.WriteUInt16((ushort)feed.SnapshotPartitionsDone);
            to.WriteByte((byte)feed.Fault);
        }
        return to.Written.ToArray();
    }

    /// <summary>Returns false for malformed bytes, and for an unused table, which a map must omit.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out FeedTable? table)
    {
        table = null;
        var from = new ByteReader(bytes);
        long retiredMs = from.ReadInt64();
        List<FeedDefinition> all = [];
        while (!from.IsFullyRead)
        {
            ulong id = from.ReadUInt64();
            if (!ClusterMapCodec.TryReadText(ref from, out string? name))
                return false;
            all.Add(new FeedDefinition(id, name, from.ReadByte(), from.ReadByte(), from.ReadBlob().ToArray())
            {
                State = (FeedState)from.ReadByte(),
                Streams = from.ReadUInt16(),
                Values = (FeedValues)from.ReadByte(),
                HasSnapshot = from.ReadByte() != 0,
                MaxAgeSeconds = from.ReadInt64(),
                MaxBytes = from.ReadInt64(),
                StartMs = from.ReadInt64(),
                SnapshotPartitionsDone = from.ReadUInt16(),
                Fault = (FeedFault)from.ReadByte(),
            });
        }
        table = new FeedTable([.. all], retiredMs);
        return bytes.SequenceEqual(Encode(table));
    }

    public static bool IsValidIn(ClusterMapDraft map)
    {
        FeedTable table = map.Feeds;
        return IsUnused(table) || (map.Level >= ClusterLevel.Feeds && table.RetiredMs >= 0
            && table.All.Length <= FeedTable.FeedsMax && table.All.All(feed => IsValid(feed, map))
            && table.All.Zip(table.All.Skip(1)).All(static pair => pair.First.Id < pair.Second.Id)
            && table.All.DistinctBy(static feed => feed.Name).Count() == table.All.Length);
    }

    private static bool IsUnused(FeedTable table) => table.IsEmpty && table.RetiredMs == 0;

    private static bool IsValid(FeedDefinition feed, ClusterMapDraft map) =>
        feed.Id <= map.Epoch && FeedDefinition.IsValidName(feed.Name) && Enum.IsDefined(feed.State)
        && feed.SnapshotPartitionsDone < map.Replicas.Length && feed.StorageId == map.StorageIds.StorageIdOf(feed.Database) && feed is
        {
            Id: > 0,
            Database: < KeyspaceSettings.UserKeyspacesMax,
            Prefix.Length: <= FeedDefinition.PrefixBytesMax,
            Streams: > 0 and <= FeedDefinition.StreamsMax,
            Values: <= FeedValues.Both,
            MaxAgeSeconds: > 0 and <= FeedDefinition.MaxAgeSecondsMax,
            MaxBytes: > 0,
            StartMs: > 0,
            Fault: <= FeedFault.IncompleteSnapshot,
        };
}
