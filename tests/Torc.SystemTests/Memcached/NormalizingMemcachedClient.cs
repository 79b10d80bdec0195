using System.Globalization;
using System.Text.RegularExpressions;

namespace Torc.SystemTests.Memcached;

/// <summary>
/// A memcached client that normalizes replies, so that two servers can be compared. Each server has its own CAS values,
/// so they are numbered in order of first appearance, which still checks that they change on the same requests. TTLs
/// are rounded up to thousands of seconds.
/// </summary>
internal sealed class NormalizingMemcachedClient(MemcachedClient client) : IDisposable
{
    private static readonly Regex Cas =
        new(@"(?<=VALUE (?<key>\S+) \d+ \d+ )\d+|(?<=(?:^|\|)(?:VA|HD)[^|]* c)\d+", RegexOptions.CultureInvariant);
    private static readonly Regex Ttl = new(@"(?<= t)\d+", RegexOptions.CultureInvariant);

    private readonly Dictionary<string, int> _casOrdinals = [];
    private readonly Dictionary<string, string> _lastCasByKey = [];

    internal string Call(string key, string lines)
    {
        string reply = client.Call(lines.Replace(
            RandomMemcachedRequests.CasPlaceholder, _lastCasByKey.GetValueOrDefault(key, "987654321")));
        reply = Cas.Replace(reply, cas =>
        {
            _lastCasByKey[cas.Groups["key"] is { Success: true } named ? named.Value : key] = cas.Value;
            _casOrdinals.TryAdd(cas.Value, _casOrdinals.Count);
            return $"#{_casOrdinals[cas.Value]}";
        });
        return Ttl.Replace(reply, static ttl => $"{(long.Parse(ttl.Value, CultureInfo.InvariantCulture) + 999) / 1000}k");
    }

    internal void Reset()
    {
        client.Call("flush_all").ShouldBe("OK");
        _casOrdinals.Clear();
        _lastCasByKey.Clear();
    }

    public void Dispose() => client.Dispose();
}
