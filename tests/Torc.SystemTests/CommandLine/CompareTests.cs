using System.Text.Json;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.CommandLine;

/// <summary>
/// A smoke test of <c>bench/compare</c>, the benchmark against redis-server. It does not check performance.
/// </summary>
[Trait(Nightly.Trait, Nightly.Slow)]
public sealed class CompareTests
{
    private static readonly string Program = Path.GetFullPath(Path.Combine(Tool.Scripts, "..", "..", "..", "bench", "compare"));

    [SystemFact]
    public void A_short_round_reports_every_measurement_for_both_servers()
    {
        JsonElement found = Compare("memory", "--rounds=1", "--seconds=0.05", "--quiet-wait=0");

        found.GetProperty("skipped").EnumerateArray().ShouldBeEmpty();
        found.GetProperty("versions").TryGetProperty("redis-server", out _).ShouldBeTrue();
        JsonElement contest = found.GetProperty("contests").EnumerateArray().ShouldHaveSingleItem();
        contest.GetProperty("contenders").EnumerateArray().Select(static name => name.GetString()).ShouldBe(["torc memory", "redis memory"]);
        JsonProperty[] loads = [.. contest.GetProperty("loads").EnumerateObject()];
        loads.Select(static load => load.Name).ShouldBe(["SET -P 1", "GET -P 1", "SET -P 16", "GET -P 16", "SET -P 64", "GET -P 64"]);
        foreach (JsonProperty load in loads)
        {
            load.Value.GetProperty("pairedRatios").GetProperty("rate").GetDouble().ShouldBeGreaterThan(0);
            foreach (JsonProperty side in load.Value.GetProperty("samples").EnumerateObject())
                side.Value.EnumerateArray().ShouldHaveSingleItem().GetProperty("rate").GetDouble().ShouldBeGreaterThan(0);
        }
    }

    [SystemFact]
    public void An_unknown_scenario_is_reported() =>
        Tool.Run(Tool.Python, Program, "nonsense").Errors.ShouldContain("no scenario nonsense");

    private static JsonElement Compare(params string[] arguments)
    {
        string torc = Path.Combine(AppContext.BaseDirectory, "torc.dll");
        ToolResult result = Tool.Run(Tool.Python, [Program, .. arguments, $"--torc={torc}", "--json=-"]).ShouldSucceed();
        return JsonDocument.Parse(result.Output).RootElement;
    }
}
