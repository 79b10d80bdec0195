using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Tests commands that are hard for <c>torc import --follow</c> to replay from the replication stream of a real Redis.
/// The cutover ends the import, which with <c>--verify</c> then compares the data in Redis and Torc.
/// </summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ReplayedCommandTests
{
    [SystemTheory]
    [InlineData("SETBIT active 300000000 1")]
    [InlineData("RENAME big live")]
    [InlineData("SINTERSTORE result big small")]
    [InlineData("SUNIONSTORE result big small")]
    [InlineData("DEL")]
    public void A_large_write_does_not_stop_the_import(string command)
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--durability=os", "--segment-bytes=64mb");
        string[] keys = [.. Enumerable.Range(0, command == "DEL" ? 120_000 : 0).Select(static i => $"key:{i}")];
        for (int i = 0; i < 700 && command.Contains("big"); i++)
            admin.Call("SADD", "big", $"{i}", $"{i}{new string('x', 100_000)}");
        Run(admin, "SADD small 1 2 3", "MSET key:0 a key:119999 b");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);

        Run(admin, "INCR n", string.Join(' ', [command, .. keys]), "INCR n", "SADD result more", "EXPIRE result 900");

        Transfer.CutOver(import).ShouldNotContain("Copying again");
    }

    [SystemFact]
    public void Trims_and_sorts_give_the_results_of_redis()
    {
        using var source = new RedisServer(
            RedisBuild.Redis8, [.. Transfer.SourceOptions, "--stream-node-max-bytes", "900"]);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        Run(admin, "SADD s apple fig pear", "RPUSH l b c a", "MSET w_a x w_b x w_c x");
        Fill("imported");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);
        Fill("replayed");

        Run(admin, "XTRIM imported MAXLEN 55 ACKED", "XTRIM replayed MAXLEN 55 ACKED");
        Run(admin, "SORT s BY nosort DESC STORE o1", "SORT l BY w_* ALPHA STORE o2");
        Run(admin, $"SADD many {string.Join(' ', Enumerable.Range(0, 300).Select(static i => $"m{i}"))}");
        Run(admin, "SORT many BY w_* ALPHA LIMIT 0 20 STORE o3", "LMOVE o3 o4 LEFT LEFT");

        Transfer.CutOver(import);
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(source.Port));

        void Fill(string key)
        {
            Run(admin, [.. Enumerable.Range(1, 150).Select(id => $"XADD {key} {id} f v")]);
            Run(admin, $"XTRIM {key} MAXLEN 60", $"XGROUP CREATE {key} g 0", $"XREADGROUP GROUP g c STREAMS {key} >");
            Run(admin, $"XACK {key} g 91 {string.Join(' ', Enumerable.Range(101, 50))}");
        }
    }

    [SystemFact]
    public void Arrays_are_imported_and_their_commands_replayed()
    {
        using var source = new RedisServer(RedisBuild.Redis8, Transfer.SourceOptions);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        Run(admin, "ARINSERT a 7 1.5 -0.0 short a-longer-value", "ARSET a 9000000000 x", "ARRING ring 3 a b c d");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);

        Run(admin, "ARMSET a 9 y 8 z", "ARDEL a 3", "ARDELRANGE a 8 5", "ARSEEK a 20");
        Run(admin, "ARINSERT a i", "ARRING ring 5 e");

        Transfer.CutOver(import);
        using RespClient client = cluster[0].Connect();
        client.Call("ARLASTITEMS", "ring", "9").Items.Select(static item => item.Text).ShouldBe(["b", "c", "d", "e"]);
    }

    [SystemFact]
    public void Redis_6_keeps_a_deleted_entry_pending_when_it_is_claimed()
    {
        using var source = new RedisServer(RedisBuild.Redis6);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        Run(admin, "XADD x 1 f v", "XADD x 2 f v", "XGROUP CREATE x g 0", "XREADGROUP GROUP g a STREAMS x >");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);

        Run(admin, "XDEL x 1", "XAUTOCLAIM x g b 0 0");

        Transfer.CutOver(import);
        using RespClient client = cluster[0].Connect();
        client.Call("XPENDING", "x", "g", "-", "+", "9", "b").Items.Count.ShouldBe(2);
    }

    [SystemFact]
    public void Commands_on_skipped_keys_leave_the_other_keys_as_on_the_source()
    {
        using var source = new RedisServer(RedisBuild.Redis8, [.. Transfer.SourceOptions, "--databases", "32"]);
        using RespClient admin = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        // Torc cannot import a vector set whose projection is this large.
        Run(admin, $"VADD v REDUCE 4097 VALUES 4097 {string.Join(' ', Enumerable.Repeat(1, 4097))} a");
        Run(admin, "MSET v2 old leaves 1 stays 2");
        using var import = TorcProcess.Start(
            "import", Transfer.Url(source.Port), "--follow", "--skip-unsupported",
            $"--node=127.0.0.1:{cluster[0].Port}");
        Transfer.AwaitMessage(import, "following:");

        Run(admin, "RENAME v v2", "MOVE leaves 20", "SELECT 20", "SET arrives 3 EX 900", "MOVE arrives 1", "SELECT 0");

        Transfer.CutOver(import);
        Run(admin, "DEL v2");
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(source.Port));
    }

    [SystemTheory]
    [InlineData("FT._CREATEIFNX")]
    [InlineData("_FT._CREATEIFNX")]
    public void An_append_only_file_can_create_an_index(string command)
    {
        using var folder = new TemporaryDirectory();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        string[] words = [command, "idx", "SCHEMA", "t", "TAG"];
        string arguments = string.Concat(words.Select(static word => $"${word.Length}\r\n{word}\r\n"));
        File.WriteAllText(folder.Sub("index.aof"), $"*{words.Length}\r\n{arguments}");

        Transfer.Run(cluster[0], 0, "import", folder.Sub("index.aof"));

        using RespClient client = cluster[0].Connect();
        client.Call("FT._LIST").Items.ShouldHaveSingleItem().Text.ShouldBe("idx");
    }

    private static void Run(RespClient server, params string[] commands)
    {
        foreach (string command in commands)
            server.Call(command.Split(' ')).IsError.ShouldBeFalse(command);
    }
}
