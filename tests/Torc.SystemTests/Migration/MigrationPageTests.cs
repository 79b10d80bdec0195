using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Runs the commands of docs/operations/migrating.md, from the first import to the return to Redis, while an
/// application uses BullMQ and a session store. <see cref="PageTerminal.Verify"/> compares each command's output with
/// the page.
/// </summary>
public sealed class MigrationPageTests
{
    private const string Page = "migrating.md", Counts = @"[\d,]+ (keys?|changes?|ms)\b";

    [SystemFact]
    public void The_guide_moves_an_application_to_torc_and_back()
    {
        using var server = new RedisServer(RedisBuild.Redis8, Transfer.SourceOptions);
        using RespClient redis = server.Connect();
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os", "--partitions=16");
        using var terminal = new PageTerminal(cluster[0]) { ProgressLines = "^torc: copying:" };
        using var application = new ScriptClient(["node", "node/migrating.js"]);
        terminal.Alias("7000", $"{server.Port}");
        redis.Text("EVAL", "for i = 1, 1000 do redis.call('set', 'key:' .. i, i, 'ex', 9000) end", "0");
        terminal.Run("torc check redis://127.0.0.1:7000");
        terminal.Run("redis-cli -p 7000 --rdb dump.rdb");
        terminal.Verify(Page, "torc import dump.rdb");
        terminal.Verify(Page, "torc import dump.rdb --verify");

        TorcProcess import = terminal.Start(Page, "torc import redis:", "following", @"lag \d+");
        Tell($"start {server.Port}", "more", "stop");
        Transfer.CutOver(import).ShouldMatch("(?s)no differences.*The import is complete");
        Tell($"start {cluster[1].Port}", "more");

        TorcProcess export = terminal.Start(Page, "torc export redis://127.0.0.1:7000 --follow", "following", Counts);
        Tell("more");
        cluster[0].Kill();
        Wait.Until("another node", () => export.Output.Contains("continuing"), details: () => export.Output);
        Tell("more");
        export.Kill();
        Tell("more");
        terminal.Port = cluster[2].Port;
        using TorcProcess resumed = Transfer.Export(cluster[2], server.Port);
        terminal.Run("torc export redis://127.0.0.1:7000 --verify").ShouldContain("no differences");
        Tell("more", "stop");
        terminal.Verify(Page, "torc export redis://127.0.0.1:7000 --finish");

        Transfer.AwaitExit(resumed, exitCode: 0).ShouldContain("taken over");
        resumed.Errors.ShouldNotContain("copying");
        // BullMQ's own keys with a short TTL can expire between the two reads.
        Wait.UntilHolds(() => ServerContents.ShouldHave(server.Port, ServerContents.Of(cluster[1].Port)));
        redis.Call("KEYS", "torc:*").Items.ShouldBeEmpty();
        using RespClient torc = cluster[1].Connect();
        torc.Call("TORC.FEED", "LIST").Items.ShouldBeEmpty();
        terminal.Verify(Page, "torc export back.rdb", varies: Counts);
        Transfer.ShouldLoad(RedisBuild.Debian, $"{terminal.Folder}/back.rdb", ServerContents.Of(cluster[1].Port));
        Tell($"check {server.Port}");

        void Tell(params string[] commands) =>
            Array.ForEach(commands, command => application.Ask(command, Wait.Timeout).ShouldBe("ok"));
    }
}
