using Torc.Node.Clients.Access;

namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// The load that a key causes. Unless stated otherwise, figures are per second, averaged over the last few seconds.
/// </summary>
/// <param name="Requests">Requests from the node's own clients, so each is counted by one node.</param>
/// <param name="Bytes">The bytes of those requests and their replies.</param>
/// <param name="ProcessorMicros">The CPU time that shards spent on the key, including work for other nodes.</param>
public readonly record struct KeyLoad(double Requests, double Bytes, double ProcessorMicros)
{
    public static KeyLoad operator +(KeyLoad left, KeyLoad right) =>
        new(left.Requests + right.Requests, left.Bytes + right.Bytes, left.ProcessorMicros + right.ProcessorMicros);

    public static KeyLoad operator *(KeyLoad load, double factor) =>
        new(load.Requests * factor, load.Bytes * factor, load.ProcessorMicros * factor);

    public double By(HotKeyOrder order) =>
        order switch { HotKeyOrder.Requests => Requests, HotKeyOrder.Bytes => Bytes, _ => ProcessorMicros };
}

public enum HotKeyOrder { Requests, Bytes, Processor }

/// <summary>A key from a <see cref="HotKeys.Detection.KeySketch"/>, with its load as estimated from samples.</summary>
/// <param name="Database">The database number that clients use.</param>
/// <param name="Name">The key. Show it only to users that <see cref="IsShownTo"/> allows.</param>
/// <param name="IsTruncated">The name is only a prefix of the key.</param>
/// <param name="Reads">The load from reads.</param>
/// <param name="Writes">The load from all other requests.</param>
/// <param name="IsCoalesced">The key's requests are being coalesced.</param>
public sealed record HotKey(int Database, byte[] Name, bool IsTruncated, KeyLoad Reads, KeyLoad Writes, bool IsCoalesced)
{
    /// <summary>A hash of the full key and its keyspace, which is the same on all nodes.</summary>
    public ulong Id { get; init; }

    public KeyLoad Total => Reads + Writes;

    /// <summary>Returns whether the connection's user may read the key. Thread-safe.</summary>
    public bool IsShownTo(Login login) => login.MaySeeKey(Database, Name, IsTruncated);

    /// <summary>Returns the keys with the highest load, in descending order.</summary>
    public static IReadOnlyList<HotKey> Top(IEnumerable<HotKey> keys, int count, HotKeyOrder order) =>
        [.. keys.Where(key => key.Total.By(order) > 0).OrderByDescending(key => key.Total.By(order))
            .ThenBy(static key => key.Id).Take(count)];

    /// <summary>Adds up the loads that several nodes report for the same key.</summary>
    public static IEnumerable<HotKey> Sums(IEnumerable<HotKey> keys) => keys.GroupBy(static key => key.Id)
        .Select(static reports => reports.Aggregate(static (sum, key) => sum with
        {
            Reads = sum.Reads + key.Reads,
            Writes = sum.Writes + key.Writes,
            IsCoalesced = sum.IsCoalesced || key.IsCoalesced
        }));
}
