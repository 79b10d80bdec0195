using System.Text;
using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Protocols.Resp;
using Torc.Simulator.Defects;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Tests the workspace in which a group of transactions keeps its uncommitted writes: which locks those writes wait
/// for, and which versions they get.
/// </summary>
public sealed class WorkspaceTests
{
    private const string Key = "k";

    // The scripts have no spaces, which would separate arguments. Each uses two keys to force the multi-key commit
    // protocol, which sends a batch of writes in Prepare messages.
    private const string Copy = "EVAL return(redis.call('SET',KEYS[2],redis.call('GET',KEYS[1]))) 2";
    private const string SetUndeclared = $"EVAL return(redis.call('MSET',KEYS[1],1,'{Key}',ARGV[1])) 1";

    [Fact]
    public void An_undeclared_write_waits_for_a_lock_that_a_reader_of_its_group_has_shared()
    {
        var cluster = new LoopCluster(3, shards: 1);
        LoopNode node = cluster[0];
        node.Call("SET", Key, "old").ShouldBe("+OK");
        var sent = new SentWrites();
        node.Interceptor = sent;
        SendFromNewClient(node, $"{Copy} {Key} copy");

        node.SendPipelined($"GET {Key}", $"{SetUndeclared} other new");

        sent.Versions.ShouldBeEmpty("the copy still has its read lock");
        cluster.Elapse(100);
        node.TakeOutput().ShouldBe("$3 old +OK");
        node.Call("MGET", Key, "copy").ShouldBe("*2 $3 new $3 old");
    }

    [Fact]
    public void The_shards_of_a_node_give_a_key_different_versions_although_their_clocks_agree()
    {
        const int Shards = 3;
        var cluster = new LoopCluster(3, shards: Shards);
        LoopNode node = cluster[0];
        var sent = new SentWrites();
        node.Interceptor = sent;
        // Delay messages between this node's shards, so that the key's own shard does not see the other shards' writes.
        node.HoldsOwnFrames = true;
        var ahead = new Version((ulong)(cluster.WallMs + 1) << Version.CounterBits, 0);
        int owner = node.ShardOf(Key);

        foreach (Shard shard in node.Node.Shards.Where(shard => shard.Index != owner))
        {
            string declared = Enumerable.Range(0, 100).Select(static number => $"key{number}")
                .First(key => node.ShardOf(key) == shard.Index);
            shard.Clock.Observe(ahead);
            SendFromNewClient(node, $"{SetUndeclared} {declared} {shard.Index}");
        }
        node.Node.Shards[owner].Clock.Observe(new Version(sent.Versions.First().Stamp - 1, 0));
        node.Send("SET", Key, "plain").ShouldBeEmpty();

        sent.Versions.Select(static version => version.Stamp).Distinct().ShouldHaveSingleItem();
        sent.Versions.Count.ShouldBe(Shards);
    }

    private static void SendFromNewClient(LoopNode node, string command)
    {
        using var bytes = new ByteWriter();
        bytes.Command(command.Split(' '));
        node.ReceiveFrom(node.Connect(), bytes.Written);
    }

    /// <summary>Collects the versions with which batches and plain writes of <see cref="Key"/> leave a node.</summary>
    private sealed class SentWrites : FrameTampering
    {
        public HashSet<Version> Versions { get; } = [];

        protected override void OnSent(in PeerMessage message)
        {
            if (message.Kind == PeerMessageKind.Prepare)
            {
                Versions.UnionWith(PrepareMessage.Read(message.Body)!.Keys
                    .Where(static key => key.IsWrite && IsKey(key.Entry.Key)).Select(static key => key.Entry.Stamp));
            }
            else if (message.Kind == PeerMessageKind.Write && WriteMessage.TryRead(message.Body, out WriteMessage write)
                && IsKey(write.Key))
            {
                Versions.Add(write.Delta.MaxVersion);
            }
        }

        private static bool IsKey(ReadOnlySpan<byte> key) => Ascii.Equals(key, Key);
    }
}
