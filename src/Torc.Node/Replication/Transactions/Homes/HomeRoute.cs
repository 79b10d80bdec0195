using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Sends the transactions on some keys to one partition's coordinator, their home. Keys that transactions use together
/// get the same route, whatever their own partitions are.
/// <code>since 16 | partition u16 | busy u8 | pinned u8</code>
/// </summary>
/// <param name="Since">When the route was created, and by which node.</param>
/// <param name="Partition">The partition whose shard runs the transactions.</param>
/// <param name="IsBusy">
/// Whether transactions have competed for the keys. If not, the route exists only so that transactions run where a
/// large row is stored, instead of fetching it.
/// </param>
/// <param name="IsPinned">
/// The partition has a row that is too large for another shard to keep a copy of, so the transactions must run there.
/// </param>
internal sealed record HomeRoute(Version Since, ushort Partition, bool IsBusy, bool IsPinned)
{
    /// <summary>
    /// Chooses between the routes of two keys that one transaction uses. Every node prefers a pinned route, then a busy
    /// one, then the older one, so that an established home does not move. The partition breaks a tie, because two
    /// shards of one node can issue the same timestamp.
    /// </summary>
    public static HomeRoute? Better(HomeRoute? left, HomeRoute? right)
    {
        if (left is null || right is null)
            return left ?? right;
        bool isRightBetter = left.IsPinned != right.IsPinned ? right.IsPinned
            : left.IsBusy != right.IsBusy ? right.IsBusy
            : left.Since != right.Since ? right.Since < left.Since
            : right.Partition < left.Partition;
        return isRightBetter ? right : left;
    }

    public static HomeRoute Read(ref ByteReader from) =>
        new(from.ReadVersion(), from.ReadUInt16(), from.ReadByte() != 0, from.ReadByte() != 0);

    public void Write(ByteWriter to)
    {
        to.WriteVersion(Since);
        to.WriteUInt16(Partition);
        to.WriteByte(IsBusy ? (byte)1 : (byte)0);
        to.WriteByte(IsPinned ? (byte)1 : (byte)0);
    }
}
