using System.Globalization;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests that KEYS returns only the matching keys of a large database, on every node.</summary>
public sealed class KeysPatternTests
{
    private const int Keys = 3_000;
    private readonly LoopCluster _cluster = new(3, partitions: 2, shards: 1);

    [Fact]
    public void KEYS_returns_exactly_the_matching_keys()
    {
        for (int key = 0; key < Keys; key++)
            _cluster[key % 3].CallAndWait("SET", $"key{key}", "v").ShouldBe("+OK");
        _cluster[0].CallAndWait("DEL", "key77").ShouldBe(":1");
        for (int node = 0; node < 3; node++)
        {
            CountMatches(node, "nomatch*").ShouldBe(0);
            CountMatches(node, "key7?").ShouldBe(9);
            CountMatches(node, "*99").ShouldBe(Keys / 100);
            CountMatches(node, "*").ShouldBe(Keys - 1);
            CountMatches(node, "key[12]").ShouldBe(2);
        }
    }

    private int CountMatches(int node, string pattern)
    {
        string reply = _cluster[node].CallAndWait("KEYS", pattern);
        return int.Parse(
            reply.AsSpan(1, reply.Contains(' ', StringComparison.Ordinal)
            ? reply.IndexOf(' ', StringComparison.Ordinal) - 1 : reply.Length - 1),
            CultureInfo.InvariantCulture);
    }
}
