using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Protocols.Resp;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>A shard has begun to delete a key, and another node has since become its coordinator.</summary>
public sealed class ReroutedExpiryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_delete_is_left_to_the_sweep_of_the_new_coordinator(bool isForwardedByOlderRelease)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        LoopNode coordinator = cluster[replicas[0]];
        coordinator.CallAndWait("SET", "k", "v", "PX", "100").ShouldBe("+OK");
        cluster.WallMs += 200;
        CommandSpec spec = cluster.Commands.Find(InternalCommands.Expire)!;
        var delete = new Request { Spec = spec, Kind = spec.Kind, Protocol = RespProtocol.Resp2, Owner = new Sweep() };
        delete.Arguments.Add(spec.NameBytes);
        delete.Arguments.Add("k"u8);
        delete.RouteByKey(1, coordinator.Node.View.Map!);

        cluster[replicas[1]].ShardTurn(0, shard =>
        {
            if (isForwardedByOlderRelease)
                ForwardMessage.Write(shard.Outbox.Immediate(replicas[0]), ulong.MaxValue, delete, isDirectRead: false);
            else
                shard.Route(delete);
        });
        cluster.Run();
        coordinator.LiveRecords().ShouldBe(1);
        cluster.Elapse(1_000);

        coordinator.ForwardsReceived.ShouldBe(isForwardedByOlderRelease ? 1 : 0);
        coordinator.LiveRecords().ShouldBe(0);
    }

    private sealed class Sweep : IRequestOwner
    {
        public void OnEnded(Request request, ReadOnlySpan<byte> reply) => ReplyReader.IsError(reply).ShouldBeTrue();
    }
}
