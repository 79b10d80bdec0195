using System.Collections.Concurrent;
using Torc.Node.Cluster.Links;

namespace Torc.Hosting.Peers;

/// <summary>
/// Provides the current cluster secrets, and remembers which to try first for each dialed address. While a secret is
/// rotated node by node, a peer may know only one of them.
/// </summary>
internal sealed class LinkSecrets(Func<IReadOnlyList<string>> texts)
{
    /// <summary>
    /// The maximum number of remembered addresses. At the limit the table is cleared, which may cost one failed
    /// connection per address.
    /// </summary>
    private const int AddressesMax = 4096;

    private readonly ConcurrentDictionary<string, int> _refusals = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the secret to authenticate with, followed by the others that are accepted. Empty if the cluster has no
    /// secret.
    /// </summary>
    /// <param name="address">The address that this node dialed, or an empty string for an incoming connection.</param>
    internal IReadOnlyList<ClusterSecret> For(string address)
    {
        IReadOnlyList<string> known = texts();
        int first = address.Length == 0 || known.Count == 0 ? 0 : _refusals.GetValueOrDefault(address) % known.Count;
        return [.. known.Skip(first).Concat(known.Take(first)).Select(static text => new ClusterSecret(text))];
    }

    /// <summary>
    /// Records that the peer at an address rejected the secret, so that the next connection tries the next secret.
    /// </summary>
    /// <returns>False if all secrets have been tried.</returns>
    internal bool TryNext(string address)
    {
        if (_refusals.Count >= AddressesMax)
            _refusals.Clear();
        int refusals = _refusals.AddOrUpdate(address, 1, static (_, before) => before + 1);
        return texts().Count is > 1 and int count && refusals % count != 0;
    }
}
