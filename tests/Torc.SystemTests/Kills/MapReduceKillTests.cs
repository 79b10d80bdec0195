using System.Diagnostics;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>TORC.MAPREDUCE on real nodes. <c>TORC_NIGHTLY=1</c> gives it a million rows.</summary>
public sealed class MapReduceKillTests(ITestOutputHelper output)
{
    private const int Shops = 100, RowsPerBatch = 500;

    /// <summary>
    /// Totals the sales per shop. ARGV[1] slows down each row, so that even a small run leaves time to kill a node.
    /// </summary>
    private const string Script = """
        return {
          map = function(key, value, type)
            for _ = 1, tonumber(ARGV[1]) do end
            local sale = type == 'string' and cjson.decode(value) or value
            emit(sale.shop, {1, tonumber(sale.price)})
          end,
          combine = function(a, b) a[1], a[2] = a[1] + b[1], a[2] + b[2] return a end,
        }
        """;

    private static readonly (int Rows, string Delay) Scale = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? (1_000_000, "0") : (20_000, "10000");

    [SystemFact]
    public void Map_reduce_survives_a_node_kill_and_honors_cancellation_and_limits()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--write-timeout-ms=20000", "--peer-down-ms=20000"); // a busy machine must not fail the writes
        using RespClient client = cluster[0].Connect(), other = cluster[0].Connect();
        string expected = WriteSales(client);
        var elapsed = Stopwatch.StartNew();
        Begin(client, Script, "ARGS", Scale.Delay);
        Wait.Until("some partitions are mapped", () => Running(other) is [var run] && run["partitions_done"]!.Integer >= 16);
        cluster[1].Kill();
        long done = Running(other).ShouldHaveSingleItem()["partitions_done"]!.Integer;
        done.ShouldBeLessThan(1_024, "the node has to die in the middle");
        other.Text("SET", "meanwhile", "served").ShouldBe("OK");
        Wait.Until("the run has ended", () => Running(other).Count == 0, TimeSpan.FromMinutes(5));
        client.ReadReply().ToString().ShouldBe(expected);
        Figures.Report(output, $"map-reduce over {Scale.Rows} rows, a node killed after {done} of 1,024 partitions: {elapsed.Elapsed.TotalSeconds:0.0} s");
        CheckCancellationAndLimits(cluster[0], client, other);
    }

    private static void CheckCancellationAndLimits(TorcNode node, RespClient client, RespClient other)
    {
        const string Endless = "return {map = function() while true do end end}";
        Begin(client, Endless, "NAME", "endless");
        Wait.Until("it is cancelled", () => other.Call("TORC.MAPREDUCE", "CANCEL", "endless").Integer == 1);
        client.ReadReply().Text.ShouldBe("ERR the map-reduce job was canceled");

        Begin(client, Endless, "TIMEOUT", "100");
        client.ReadReply().Text.ShouldStartWith("TIMEOUT the query did not finish within 100 ms (TIMEOUT)");

        other.Text("CONFIG", "SET", "mapreduce-memory-max", "2mb").ShouldBe("OK");
        Begin(client, "return {map = function(key) emit(key, string.rep('x', 1000)) end}");
        client.ReadReply().Text.ShouldStartWith("ERR the map-reduce job needs more than 2097152 bytes (mapreduce-memory-max)");

        using (RespClient leaving = node.Connect())
        {
            Begin(leaving, Endless);
            Wait.Until("it runs", () => Running(other).Count == 1);
        }
        Wait.Until("it has ended with its client", () => Running(other).Count == 0);
    }

    private static void Begin(RespClient client, string script, params string[] options)
    {
        client.Append(["TORC.MAPREDUCE", "RUN", script, "sale:", .. options]);
        client.Flush();
    }

    private static IReadOnlyList<RespValue> Running(RespClient client) => client.Call("TORC.MAPREDUCE", "STATUS").Items;

    /// <summary>Writes sales as hashes, JSON and strings, and returns the script's expected reply.</summary>
    private static string WriteSales(RespClient client)
    {
        var random = new Random(22);
        var totals = new SortedDictionary<string, (long Count, long Sum)>(StringComparer.Ordinal);
        for (int first = 0; first < Scale.Rows; first += RowsPerBatch)
        {
            for (int row = first; row < first + RowsPerBatch; row++)
            {
                (string key, string shop, int price) = ($"sale:{row}", $"shop{random.Next(Shops)}", random.Next(1, 100_000));
                (long count, long sum) = totals.GetValueOrDefault(shop);
                totals[shop] = (count + 1, sum + price);
                string json = $$"""{"shop":"{{shop}}","price":{{price}}}""";
                client.Append((row % 3) switch
                {
                    0 => ["HSET", key, "shop", shop, "price", $"{price}"],
                    1 => ["JSON.SET", key, "$", json],
                    _ => (string[])["SET", key, json]
                });
            }
            client.Flush();
            for (int row = 0; row < RowsPerBatch; row++)
            {
                RespValue reply = client.ReadReply();
                reply.IsError.ShouldBeFalse(reply.Text);
            }
        }
        return $"[{string.Join(", ", totals.Select(total => $"\"{total.Key}\", [(integer) {total.Value.Count}, (integer) {total.Value.Sum}]"))}]";
    }
}
