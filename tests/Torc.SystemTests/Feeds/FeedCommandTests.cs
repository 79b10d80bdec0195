using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Feeds;

[Trait(Nightly.Trait, Nightly.Feeds)]
public sealed class FeedCommandTests
{
    private const string Stream = "__feed__:users:0";

    [SystemFact]
    public void A_follower_resumes_from_its_checkpoint_unless_the_feed_was_recreated()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using var directory = new TemporaryDirectory();
        using RespClient client = cluster[0].Connect();
        string[] follow = ["follow", "users", "--no-wait", "--checkpoint", directory.Sub("checkpoint")];
        client.Text("SELECT", "2").ShouldBe("OK");
        Run(cluster, "create", "users", "--prefix", "", "--db=2").ShouldSucceed();

        Write(client, "a", "b");
        KeysIn(Run(cluster, follow)).ShouldBe(["a", "b"], ignoreOrder: true);
        Write(client, "c");
        const string IntoClosedPipe = "exec > >(true); wait $!; dotnet \"$@\"";
        Tool.Run("bash", ["-c", IntoClosedPipe, "bash", .. Arguments(cluster, follow)]).ExitCode.ShouldBe(1);
        KeysIn(Run(cluster, follow)).ShouldBe(["c"]);
        KeysIn(Run(cluster, "follow", "users", "--no-wait", "--from=now")).ShouldBeEmpty();

        Run(cluster, "drop", "users").ShouldSucceed();
        client.Text("TORC.FEED", "CREATE", "users", "PREFIX", "").ShouldBe("OK");
        ToolResult late = Run(cluster, follow);
        late.ExitCode.ShouldBe(1);
        late.Errors.ShouldContain("FEEDGAP");
    }

    [SystemFact]
    public void The_list_and_the_metrics_show_size_and_lag_until_the_feed_is_dropped()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient client = cluster[0].Connect();
        Run(cluster, "create", "users", "--prefix=u", "--max-age=2h", "--max-bytes=5mb").ShouldSucceed();
        client.Text("XGROUP", "CREATE", Stream, "[mail]", "0").ShouldBe("OK");
        Write(client, "u1", "u2", "u3");
        client.Call("XREADGROUP", "GROUP", "[mail]", "one", "COUNT", "1", "STREAMS", Stream, ">");

        string tables = Run(cluster, "list").ShouldSucceed().Output;
        tables.ShouldMatch(@"users\W+0\W+u\*\W+none\W+active\W+1\W+3\W+\d+ B\W+2h, 5.0 MiB");
        tables.ShouldMatch(@"users\W+\[mail\]\W+2\W+\d+ s\W+1\W+no");
        JsonElement.Parse(Run(cluster, "list", "--json").Output).GetProperty("max-age").GetInt32().ShouldBe(7200);
        string[] expected =
        [
            """torc_feed_entries{feed="users"} 3""",
            """torc_feed_lag_entries{feed="users",group="[mail]"} 2""",
            """torc_feed_pending_entries{feed="users",group="[mail]"} 1""",
        ];
        Wait.UntilHolds(() => expected.ShouldBeSubsetOf(cluster[0].Get("/metrics").Split('\n')));

        client.Text("TORC.FEED", "DROP", "users").ShouldBe("OK");
        Wait.UntilHolds(() => cluster[0].Get("/metrics").ShouldNotContain("feed=\"users\""));
    }

    [SystemFact]
    public void The_list_and_the_metrics_show_a_group_that_has_lost_entries()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient client = cluster[0].Connect();
        Run(cluster, "create", "users", "--prefix=u", "--max-age=1s").ShouldSucceed();
        client.Text("XGROUP", "CREATE", Stream, "idle", "0").ShouldBe("OK");
        client.Text("SET", "u1", "value").ShouldBe("OK");

        Wait.UntilHolds(() =>
            cluster[0].Get("/metrics").ShouldContain("""torc_feed_gap{feed="users",group="idle"} 1"""));

        Run(cluster, "list").ShouldSucceed().Output.ShouldMatch(@"users\W+idle\W+0\W+0 s\W+0\W+yes");
    }

    private static void Write(RespClient client, params string[] keys)
    {
        long length = client.Call("XLEN", Stream).Integer + keys.Length;
        foreach (string key in keys)
            client.Text("SET", key, "value").ShouldBe("OK");
        Wait.Until("the entries", () => client.Call("XLEN", Stream).Integer == length);
    }

    private static string[] Arguments(TorcCluster cluster, string[] words) =>
        [TorcProcess.Executable, "feed", .. words, $"--node=127.0.0.1:{cluster[0].Port}"];

    private static ToolResult Run(TorcCluster cluster, params string[] words) =>
        Tool.Run("dotnet", Arguments(cluster, words));

    private static IEnumerable<string> KeysIn(ToolResult result) =>
        result.ShouldSucceed().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonElement.Parse(line).GetProperty("key").GetString()!);
}
