using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Core.Feeds;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Feeds;

/// <summary>Writes that are in progress while a change feed is created succeed, once and in order.</summary>
public sealed class FeedStartRaceTests
{
    [Theory]
    [InlineData(4, 1)]
    [InlineData(4, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 4)]
    [InlineData(5, 5)]
    [InlineData(5, 6)]
    public void No_write_fails(int nodes, int seed)
    {
        var cluster = new LoopCluster(nodes);
        var admin = new FeedAdministration(cluster);
        var random = new SeededRandom((ulong)seed);
        int[] sent = new int[nodes];
        int hops = 0;
        admin.Until(() =>
        {
            if (++hops == 20 + seed)
                cluster[0].SendPipelined("TORC.FEED CREATE f PREFIX p:");
            for (int node = 1; node < nodes; node++)
            {
                if (!cluster[node].IsIdle)
                    continue;
                cluster[node].TakeOutput().ShouldNotContain("-", customMessage: $"seed {seed}, hop {hops}");
                cluster[node].SendPipelined(random.Below(3) switch
                {
                    0 => [$"SET p:set {hops}"],
                    1 => [$"RPUSH p:list{node} {sent[node]++}"],
                    _ => [$"RPUSH p:list{node} {sent[node]++}", $"RPUSH p:list{node} {sent[node]++}", "INCR p:count"],
                });
            }
            return admin.Feed?.State == FeedState.Active;
        });
        admin.AwaitReply().ShouldBe("+OK");

        for (admin.Node = 1; admin.Node < nodes; admin.Node++)
        {
            admin.AwaitReply().ShouldNotContain("-");
            Regex.Matches(admin.Run($"LRANGE p:list{admin.Node} 0 -1"), @"\$\d+ (\d+)")
                .Select(static element => element.Groups[1].Value)
                .ShouldBe(Enumerable.Range(0, sent[admin.Node]).Select(static number => $"{number}"));
        }
    }
}
