using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.SystemTests.Deploy;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Scaling;

public sealed class AutoscaleTests
{
    private const int NodesMax = 4;
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(3);

    /// <summary>
    /// Runs the commands of docs/operations/scaling.md, and compares their output with the page. The nodes' CPU budget
    /// is so small that one client exhausts it on any machine.
    /// </summary>
    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public async Task Torc_dev_auto_grows_under_load_and_shrinks_when_idle_without_losing_writes()
    {
        using PageTerminal terminal = TerminalForDev();
        TorcProcess dev = terminal.Start("scaling.md", "torc dev --auto", until: "shows why", varies: @"(?<= )\d+\b");
        using var client = new RespClient(terminal.Port);
        client.Text("TORC.AUTOSCALE", "COOL-DOWN", "3").ShouldBe("OK");
        terminal.Verify("scaling.md", "torc autoscale bounds");
        terminal.Verify("scaling.md", "torc autoscale suggest");

        using var stop = new CancellationTokenSource();
        Task<List<int>> load = Task.Factory.StartNew(() => Write(terminal.Port, stop.Token), TaskCreationOptions.LongRunning);
        try
        {
            Wait.Until("a suggestion", () => Reason(client).EndsWith("Would add 1 node.", StringComparison.Ordinal), ChangeTimeout, () => Reason(client));
            terminal.Verify("scaling.md", "torc autoscale | sed", until: "Would add 1 node", varies: VaryingOutput.Numbers);
            client.Text("TORC.AUTOSCALE", "ON").ShouldBe("OK");
            Wait.Until("a fourth member", () => IsSettledAt(client, NodesMax), ChangeTimeout, () => Reason(client) + dev.Output);
        }
        finally
        {
            await stop.CancelAsync();
        }
        string added = Regex.Match(dev.Output, @"node 3 was started .* process (\d+)").Groups[1].Value;
        File.ReadAllText($"/proc/{added}/maps").ShouldNotContain("KubernetesClient");

        Wait.Until("the node to be released", () => dev.Output.Contains("node 3 has left", StringComparison.Ordinal),
            ChangeTimeout, () => Reason(client) + dev.Output);
        terminal.Verify("scaling.md", "torc autoscale | grep", until: "Released", varies: @"(?<=Z  ).*(?= Decided)");
        IsSettledAt(client, 3).ShouldBeTrue();
        Directory.Exists($"/proc/{added}").ShouldBeFalse();
        Directory.GetDirectories(terminal.Folder, "node-*", SearchOption.AllDirectories).Length.ShouldBe(3);
        List<int> written = await load;
        written.ShouldNotBeEmpty();
        foreach (int[] keys in written.Chunk(500))
            client.Call(["EXISTS", .. keys.Select(static key => $"key:{key}")]).Integer.ShouldBe(keys.Length);
    }

    [SystemFact]
    public void The_overlay_gives_pods_the_Role_and_leaves_the_replicas_to_the_controller()
    {
        var manifests = Manifests.Render("deploy/kubernetes-autoscale");
        JsonElement set = manifests.One("StatefulSet").GetProperty("spec"), pod = set.GetProperty("template").GetProperty("spec");
        IEnumerable<string?> inherited = Manifests.Render("deploy/kubernetes").One("StatefulSet").GetProperty("spec")
            .GetProperty("template").GetProperty("spec").GetProperty("containers")[0].GetProperty("env")
            .EnumerateArray().Select(static variable => variable.GetProperty("name").GetString());

        set.TryGetProperty("replicas", out _).ShouldBeFalse();
        pod.GetProperty("serviceAccountName").GetString().ShouldBe(manifests.One("RoleBinding").GetProperty("subjects")[0].GetProperty("name").GetString());
        pod.GetProperty("containers").EnumerateArray().Single().GetProperty("env").EnumerateArray()
            .Select(static variable => variable.GetProperty("name").GetString())
            .ShouldBe(["TORC_AUTOSCALE_STATEFUL_SET", .. inherited], ignoreOrder: true);
    }

    private static PageTerminal TerminalForDev()
    {
        var terminal = new PageTerminal();
        terminal.Port = terminal.ExportDevPorts(NodesMax);
        terminal.Variables["TORC_PARTITIONS"] = "8";
        terminal.Variables["TORC_DURABILITY"] = "os";
        terminal.Variables["TORC_PROCESSOR_BUDGET_PERCENT"] = "3";
        return terminal;
    }

    /// <summary>Writes new keys until canceled, and returns the numbers of the acknowledged keys.</summary>
    private static List<int> Write(int port, CancellationToken stop)
    {
        const int keysMax = 1_000_000;
        using var client = new RespClient(port);
        var written = new List<int>();
        for (int key = 0; key < keysMax && !stop.IsCancellationRequested; key++)
        {
            if (!client.Call("SET", $"key:{key}", "value").IsError)
                written.Add(key);
        }
        return written;
    }

    private static string Reason(RespClient client) => client.Call("TORC.AUTOSCALE", "STATUS")["reason"]!.Text;

    private static bool IsSettledAt(RespClient client, int nodes) =>
        client.Call("TORC.CLUSTER", "STATUS") is var status && status["nodes"]!.Items.Count == nodes && status["changing"]!.Integer == 0;
}
