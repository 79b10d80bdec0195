using System.Globalization;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>Node 2 holds grants for all keys when they are written through node 0, and is sometimes frozen.</summary>
public sealed partial class LocalReadTests
{
    private const int Rounds = 6;
    private static readonly string[] Keys = [.. Enumerable.Range(0, 20).Select(static number => $"k{number}")];

    [GeneratedRegex(@"torc_local_reads:(\d+)")]
    private static partial Regex LocalReadsLine { get; }

    [SystemTheory]
    [InlineData("always")]
    [InlineData("everysec")]
    public void A_local_read_never_misses_an_acknowledged_write(string durability)
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--shards=2", $"--durability={durability}");
        Tool.Run("dotnet", [TorcProcess.Executable, "database", "--db", "0", "LOCAL-READS", "on",
            $"--node=127.0.0.1:{cluster[0].Port}"]).ShouldSucceed();
        using RespClient writer = cluster[0].Connect(), holder = cluster[2].Connect();
        string? value = null;

        for (int round = 1; round <= Rounds; round++)
        {
            AwaitGrants(holder, value);
            bool freezes = round == Rounds;
            if (freezes)
                cluster[2].Process.Signal(Signals.Pause);
            value = $"{round}";
            WriteAll(writer, round);
            Array.ForEach(Keys, key => holder.Append("GET", key));
            holder.Flush();
            if (freezes)
                cluster[2].Process.Signal(Signals.Continue);
            Array.ForEach(Keys, key => RespClient.TextOf(holder.ReadReply()).ShouldBe(value, key));
        }
    }

    /// <summary>Takes the routes of plain writes, updates and transactions in turn.</summary>
    private static void WriteAll(RespClient writer, int round)
    {
        string[][] commands = (round % 3) switch
        {
            0 => [.. Keys.Select(key => (string[])["SET", key, $"{round}"])],
            1 => [.. Keys.Select(static key => (string[])["INCR", key])],
            _ => [["MSET", .. Keys.SelectMany(key => (string[])[key, $"{round}"])]],
        };
        Array.ForEach(commands, command => writer.Call(command).IsError.ShouldBeFalse());
    }

    private static void AwaitGrants(RespClient holder, string? value) => Wait.Until("all reads are local", () =>
    {
        long before = LocalReads(holder);
        Array.ForEach(Keys, key => holder.Text("GET", key).ShouldBe(value, key));
        return LocalReads(holder) - before == Keys.Length;
    });

    private static long LocalReads(RespClient client) =>
        long.Parse(LocalReadsLine.Match(client.Text("INFO", "stats")!).Groups[1].Value, CultureInfo.InvariantCulture);
}
