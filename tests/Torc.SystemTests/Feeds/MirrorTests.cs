using System.Text.Json;
using Npgsql;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Feeds;

/// <summary>The two consumers of the change feed guide: <c>samples/Mirror</c> and <c>torc feed follow</c>.</summary>
[Trait(Nightly.Trait, Nightly.Feeds)]
public sealed class MirrorTests
{
    private const int WritesPerPhase = 300;

    /// <summary>
    /// The keys to compare. The load never writes the upper half of the numbered keys, so consumers can learn of those
    /// only from the snapshot of existing keys with which the feed begins.
    /// </summary>
    private static readonly string[] Keys =
    [
        HashLoad.Counter, HashLoad.Large,
        .. Enumerable.Range(0, 2 * HashLoad.Keys).Select(static number => $"{HashLoad.Prefix}{number}"),
    ];

    [SystemFact]
    public void Consumers_miss_nothing_while_each_node_is_killed_under_load()
    {
        using var postgres = new PostgresServer();
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16", "--shards=2");
        Fill(cluster[0]);
        using var load = new HashLoad(cluster);
        load.WaitForWrites(WritesPerPhase);
        string node = $"--node=127.0.0.1:{cluster[0].Port}";
        Tool.Run("dotnet", TorcProcess.Executable, "feed", "create", "users", "--prefix", HashLoad.Prefix,
            "--values=new", "--snapshot", "--streams=2", node).ShouldSucceed();
        using TorcProcess follower = TorcProcess.Start("feed", "follow", "users", node);

        foreach (TorcNode victim in cluster.Nodes)
        {
            using TorcProcess killedMirror = StartMirror(postgres, cluster);
            WaitForProgress(load, follower, postgres);
            victim.Kill();
            WaitForProgress(load, follower, postgres);
            victim.Restart();
            killedMirror.HasExited.ShouldBeFalse(killedMirror.Errors);
        }
        using TorcProcess mirror = StartMirror(postgres, cluster);
        load.Dispose();

        using RespClient client = cluster[0].Connect();
        Wait.UntilHolds(() =>
        {
            HashSet<string> differences = FieldsIn(postgres);
            differences.Count.ShouldBeGreaterThan(HashLoad.Keys + WritesPerPhase, mirror.Errors);
            differences.SymmetricExceptWith(Keys.SelectMany(key => FieldsOf(client, key)));
            differences.Take(10).ShouldBeEmpty(mirror.Errors);
            int[] counts = CountsIn(follower.Output);
            counts.ShouldBe(Enumerable.Range(counts[0], counts.Length));
            client.Text("HGET", HashLoad.Counter, "count").ShouldBe($"{counts[^1]}");
        });
        follower.Stop().ShouldBe(0, follower.Errors);

        client.Text("TORC.FEED", "DROP", "users").ShouldBe("OK");
        mirror.WaitForExit().ShouldBe(1);
        mirror.Errors.ShouldMatch("FEEDGAP|no such feed");
    }

    private static void Fill(TorcNode node)
    {
        using RespClient client = node.Connect();
        foreach (string key in Keys.Append("uncovered"))
            client.Text("HSET", key, "name", key).ShouldBe("1");
        client.Text("HSET", HashLoad.Large, "too large for an entry", new string('x', 300_000)).ShouldBe("1");
    }

    private static void WaitForProgress(HashLoad load, TorcProcess follower, PostgresServer postgres)
    {
        load.WaitForWrites(WritesPerPhase);
        int printed = follower.Output.Length;
        Wait.Until("more entries", () => follower.Output.Length > printed, details: () => follower.Errors);
        Wait.Until("the tables", () => Query(postgres, "SELECT tablename FROM pg_tables").Contains("feed_positions"));
        const string Positions = "SELECT id FROM feed_positions";
        HashSet<string> before = Query(postgres, Positions);
        Wait.Until("the mirror to advance", () => !Query(postgres, Positions).SetEquals(before));
    }

    private static TorcProcess StartMirror(PostgresServer postgres, TorcCluster cluster) => TorcProcess.StartProgram(
        Tool.Python, Checkout.Sub("samples/Mirror"),
        [
            "mirror.py", "users", $"postgresql://{PostgresServer.User}@127.0.0.1:{postgres.Port}/postgres",
            .. cluster.Nodes.Select(static node => $"redis://127.0.0.1:{node.Port}"),
        ]);

    private static IEnumerable<string> FieldsOf(RespClient client, string key)
    {
        RespValue hash = client.Call("HGETALL", key);
        hash.IsError.ShouldBeFalse(hash.Text);
        return hash.Items.Chunk(2).Select(field => $"{key} {field[0].Text} {field[1].Text}");
    }

    private static HashSet<string> FieldsIn(PostgresServer postgres) => Query(postgres,
        "SELECT concat_ws(' ', users.key, f.key, f.value) FROM users LEFT JOIN jsonb_each_text(fields) f ON true");

    private static HashSet<string> Query(PostgresServer postgres, string sql)
    {
        using var source = NpgsqlDataSource.Create(
            $"Host=127.0.0.1;Port={postgres.Port};Username={PostgresServer.User};Database=postgres");
        using NpgsqlCommand query = source.CreateCommand(sql);
        using NpgsqlDataReader rows = query.ExecuteReader();
        HashSet<string> values = [];
        while (rows.Read())
            values.Add(rows.GetString(0));
        return values;
    }

    private static int[] CountsIn(string lines) =>
    [
        .. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonElement.Parse(line))
            .Where(static entry => entry.GetProperty("key").ValueEquals(HashLoad.Counter))
            .SkipWhile(static entry => !entry.GetProperty("event").ValueEquals("snapshot"))
            .Where(static (entry, index) => index == 0 || entry.GetProperty("event").ValueEquals("hincrby"))
            .Select(static entry => entry.GetProperty("new").GetProperty("count").GetString()!)
            .Select(int.Parse),
    ];
}
