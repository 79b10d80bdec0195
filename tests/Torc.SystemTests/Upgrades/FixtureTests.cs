using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Restores;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>The current build opens the data directories and the backups of all released versions.</summary>
public sealed class FixtureTests
{
    private const string Strings = "data-c23edd0";
    private const string Second = "types-5bbd9a3a", Third = "types-55fdf1ba", Fourth = "types-ffcb858f";

    [SystemTheory]
    [InlineData("clean")]
    [InlineData("killed")]
    public void Strings_of_the_first_release_keep_their_values_and_expiry_times(string folder)
    {
        using var fixture = new Fixture(Strings);
        using TorcCluster cluster = fixture.StartCluster(folder);
        CheckStrings(cluster, fixture.Expected.GetProperty(folder));
    }

    [SystemTheory]
    [Trait(Nightly.Trait, Nightly.Upgrades)]
    [InlineData(Strings, "killed")]
    [InlineData(Second, "killed")]
    [InlineData(Third, "clean")]
    [InlineData(Third, "killed")]
    [InlineData(Fourth, "killed")]
    public void The_number_of_shards_can_change_during_the_upgrade(string name, string folder)
    {
        using var fixture = new Fixture(name);
        using TorcCluster cluster = fixture.StartCluster(folder, shards: 5);
        Array.ForEach(cluster.Nodes, static node => node.Process.Errors.ShouldContain("to 5: done"));
        if (name == Strings)
            CheckStrings(cluster, fixture.Expected.GetProperty(folder));
        else
            RecordedReplies.Check(cluster[0], fixture.Expected.GetProperty(folder).EnumerateArray());
    }

    private static void CheckStrings(TorcCluster cluster, JsonElement expected)
    {
        foreach (TorcNode node in cluster.Nodes)
        {
            using RespClient client = node.Connect();
            foreach (JsonProperty database in expected.GetProperty("present").EnumerateObject())
            {
                client.Text("SELECT", database.Name).ShouldBe("OK");
                client.Call("KEYS", "*").Items.Select(static key => Convert.ToHexStringLower(key.Bytes.Span)).Order()
                    .ShouldBe(database.Value.EnumerateObject().Select(static key => key.Name).Order());
                foreach (JsonProperty key in database.Value.EnumerateObject())
                    CheckString(client, Convert.FromHexString(key.Name), key.Value);
                foreach (JsonElement key in expected.GetProperty("gone").GetProperty(database.Name).EnumerateArray())
                    client.CallWithKey("GET", Convert.FromHexString(key.GetString()!)).IsNull.ShouldBeTrue($"{key}");
            }
        }
    }

    [SystemTheory]
    [InlineData(Second, "clean")]
    [InlineData(Second, "killed")]
    [InlineData(Third, "clean")]
    [InlineData(Third, "killed")]
    [InlineData(Fourth, "clean")]
    [InlineData(Fourth, "killed")]
    public void Every_type_gives_the_recorded_replies(string name, string folder)
    {
        using var fixture = new Fixture(name);
        using TorcCluster cluster = fixture.StartCluster(folder);
        foreach (TorcNode node in cluster.Nodes)
            RecordedReplies.Check(node, fixture.Expected.GetProperty(folder).EnumerateArray());
    }

    [SystemTheory]
    [InlineData(Second, null)]
    [InlineData(Third, null)]
    [InlineData(Third, 5)]
    [InlineData(Fourth, null)]
    public void An_encrypted_directory_opens_with_its_key(string name, int? shards)
    {
        using var fixture = new Fixture(name);
        shards ??= fixture.ShardsOf("encrypted");
        string[] options = [$"--encryption-key-file={fixture.Sub("key.txt")}", $"--shards={shards}"];
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), fixture.Sub("encrypted"), options);
        node.Restart();
        RecordedReplies.Check(node, fixture.Expected.GetProperty("encrypted").EnumerateArray());
        node.Process.Errors.ShouldNotContain("the number of shards stays");
        using RespClient client = node.Connect();
        client.Text("INFO", "everything")!.ShouldContain("torc_encryption_clear_bytes:0\r");
    }

    [SystemTheory]
    [InlineData(1)]
    [InlineData(3)]
    public void Paged_collections_and_a_feed_give_the_recorded_replies(int shards)
    {
        using var fixture = new Fixture(Fourth);
        string[] options = [$"--shards={shards}", "--segment-bytes=16mb"];
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), fixture.Sub("paged"), options);
        node.Restart();
        RecordedReplies.Check(node, fixture.Expected.GetProperty("paged").EnumerateArray());
        node.Get("/metrics").ShouldMatch(@"\ntorc_paged_bytes [1-9]");
    }

    /// <summary>The backup was taken of the cluster in the folder <c>clean</c>.</summary>
    [SystemTheory]
    [InlineData(Second)]
    [InlineData(Third)]
    [InlineData(Fourth)]
    public void A_backup_is_restored(string name)
    {
        using var fixture = new Fixture(name);
        using TorcCluster cluster = TorcCluster.Start(1);
        new RestoreProgram(fixture.Sub("backup")).RunVerified(cluster[0], "--users");
        JsonElement[] records = [.. fixture.Expected.GetProperty("clean").EnumerateArray()];
        RecordedReplies.Check(cluster[0], records.Where(static record => !ReadsSiblings(record)));

        // TORC.GET returns a key's siblings (concurrent values) and a context that encodes their versions. A restore
        // assigns new versions, so only the values are compared.
        JsonElement siblings = records.Single(ReadsSiblings);
        using RespClient client = cluster[0].Connect();
        client.Text("SELECT", $"{siblings[0]}").ShouldBe("OK");
        RecordedReplies.JsonOf(client.Call("TORC.GET", $"{siblings[1][1]}").Items[1])
            .ShouldBe(RecordedReplies.JsonOf(siblings[2][1]));

        static bool ReadsSiblings(JsonElement record) => record[1][0].ValueEquals("TORC.GET");
    }

    /// <summary>A string is recorded as its length, the start of its SHA-256 hash, and its expiry time.</summary>
    private static void CheckString(RespClient client, byte[] key, JsonElement expected)
    {
        string name = Encoding.Latin1.GetString(key);
        RespValue value = client.CallWithKey("GET", key);
        value.Kind.ShouldBe(RespKind.Bulk, name);
        value.Bytes.Length.ShouldBe(expected[0].GetInt32(), name);
        Convert.ToHexStringLower(SHA256.HashData(value.Bytes.Span)).ShouldStartWith(expected[1].GetString()!, customMessage: name);
        client.CallWithKey("PEXPIRETIME", key).Integer.ShouldBe(expected[2].GetInt64(), name);
    }
}
