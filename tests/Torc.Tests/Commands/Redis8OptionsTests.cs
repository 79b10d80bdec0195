using Torc.Core.Maps;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Commands and options that an older node would misinterpret require cluster level 7. The level is a feature version
/// that rises only after all nodes are upgraded.
/// </summary>
public sealed class Redis8OptionsTests
{
    private static readonly string[] Commands =
    [
        "XADD k IDMP p i * f v", "XADD k IDMPAUTO p * f v", "XADD k KEEPREF * f v", "XTRIM k MAXLEN 0 ACKED",
        "XTRIM k REPLAY MAXLEN 0", "XREADGROUP GROUP g c CLAIM 0 STREAMS k >", "XDELEX k IDS 1 1",
        "XACKDEL k g IDS 1 1", "XNACK k g FAIL IDS 1 1", "XCFGSET k IDMP-MAXSIZE 1", "XIDMPRECORD k p i 1",
        "HSETEX k NX FIELDS 1 f v", "HSETEX k PXAT 0 FIELDS 1 f v", "HEXPIRE k 1 FIELDS 1 f NX", "INCREX k",
        "DELIFEQ k v", "ZSCAN k 0 NOSCORES", "GEOSEARCH k BYPOLYGON 3 0 0 0 1 1 1",
        "ZADD k 0x1 m", "ZINCRBY k 0x1 m",
    ];

    [Fact]
    public void Below_level_7_new_options_are_refused_directly_in_scripts_and_in_transactions()
    {
        const string refusal = "requires cluster level 7";
        LoopNode node = new LoopCluster(3, levelMax: ClusterLevel.Collections)[0];
        foreach (string[] command in Commands.Select(static line => line.Split(' ')))
        {
            node.Call(command).ShouldContain(refusal);
            node.Call(["EVAL", "return redis.call(unpack(ARGV))", "1", "k", .. command]).ShouldContain(refusal);
            (node.Call("MULTI") + node.Call(command) + node.Call("EXEC")).ShouldContain(refusal);
        }
        node.Call("EXISTS", "k").ShouldBe(":0");
    }
}
