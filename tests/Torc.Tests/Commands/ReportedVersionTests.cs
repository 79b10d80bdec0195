using Torc.Commands;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests the setting redis-version.</summary>
public sealed class ReportedVersionTests
{
    [Theory]
    [InlineData(ClusterLevel.Newest, null, "8.8.0", 0x080800, 80800)]
    [InlineData(ClusterLevel.Newest, 7, "7.2.0", 0x070200, 80200)]
    [InlineData(ClusterLevel.Redis8Types - 1, null, "7.2.0", 0x070200, 80200)]
    [InlineData(ClusterLevel.Redis8Types - 1, 8, "8.8.0", 0x080800, 80800)]
    public void Every_place_reports_the_version_of_the_setting_or_else_of_the_cluster_level(
        int level, int? major, string version, int number, int moduleVersion)
    {
        RedisRelease? chosen = major switch { 7 => RedisRelease.Redis7, 8 => RedisRelease.Redis8, _ => null };
        var options = new CommandOptions { ReportedRelease = chosen };
        LoopNode node = new LoopCluster(1, levelMax: (byte)level, options: new() { Families = options })[0];

        node.Call("INFO", "server").ShouldContain($"redis_version:{version}");
        node.Call("HELLO").ShouldContain($"$7 version $5 {version}");
        node.Call("MODULE", "LIST").ShouldContain($"$6 search $3 ver :{moduleVersion}");
        node.CallAndWait("EVAL", "return {redis.REDIS_VERSION, server.REDIS_VERSION_NUM}", "0")
            .ShouldBe($"*2 $5 {version} :{number}");
    }
}
