namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Estimates the memory that the subscriptions of this node's clients use, so that they stay within <c>maxmemory</c>.
/// The memory of keys is not added, because keys can be evicted or moved to disk to make room, and subscriptions
/// cannot. A channel name or pattern counts once for each connection, from the SUBSCRIBE on, although subscribers share
/// one copy.
/// </summary>
internal sealed class SubscriptionMemory
{
    /// <summary>About the size of a <see cref="Topic"/> and of its entries in the tables and sets.</summary>
    private const int OverheadBytes = 320;

    private long _bytes;

    public static long BytesOf(ReadOnlySpan<byte> name) => name.Length + OverheadBytes;

    /// <summary>
    /// Whether new subscriptions fit within the limit, where 0 means unlimited. A command that adds nothing fits even
    /// if the limit has been lowered.
    /// </summary>
    public bool Fits(long addedBytes, long bytesMax) =>
        bytesMax == 0 || addedBytes == 0 || _bytes + addedBytes <= bytesMax;

    public void Add(Topic topic) => _bytes += BytesOf(topic.Name);

    public void Remove(Topic topic) => _bytes -= BytesOf(topic.Name);
}
