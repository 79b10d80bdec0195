using System.CommandLine;
using Spectre.Console;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Services.Health;

namespace Torc.Cli.Verbs;

/// <summary><c>torc ring</c>: shows which nodes store which partitions.</summary>
internal static class RingCommand
{
    internal static Command Make()
    {
        Option<string> node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
        Option<bool> json = StatusCommand.JsonOption();
        var all = new Option<bool>("--partitions") { Description = "List every partition with its slots and replicas." };
        var command = new Command("ring", "Show which nodes hold which partitions of the ring.") { node, json, all };
        var access = new AccessOptions(command);
        command.SetAction((parsed, cancelled) => Run(parsed.GetValue(node)!, access.Read(parsed), parsed.GetValue(json), parsed.GetValue(all), cancelled));
        return command;
    }

    private static async Task<int> Run(string node, NodeAccess access, bool json, bool all, CancellationToken cancelled)
    {
        if (await NodeClient.Get(node, access, "/v1/ring", StatusJson.Default.RingStatus, cancelled) is not { } answer)
            return ExitCode.Failed;
        if (json)
            Console.Out.WriteLine(answer.Text);
        else
            Print(answer.Value, all);
        return ExitCode.Done;
    }

    private static void Print(RingStatus ring, bool all)
    {
        Screen.Console.WriteLine($"Cluster {ring.ClusterId}, epoch {ring.Epoch}: {ring.Partitions.Count} partitions, "
            + $"{ring.ReplicationFactor} replicas of each{Screen.ReplicationSuffix(ring.Copies)}");
        Table shares = Screen.Table("node", "clients", "dc/rack", "weight", "replicas", "first replica of", "share");
        int total = Math.Max(1, ring.Nodes.Sum(static node => node.Replicas));
        foreach (ShareStatus share in ring.Nodes)
        {
            shares.AddRow(
                Screen.FormatCount(share.Node), Markup.Escape(share.RespAddress), Markup.Escape($"{share.DataCentre}/{share.Rack}"), Screen.FormatCount(share.Weight),
                Screen.FormatCount(share.Replicas), Screen.FormatCount(share.Firsts), $"{100.0 * share.Replicas / total:0.0} %");
        }
        Screen.Console.Write(shares);
        if (!all)
            return;
        Table partitions = Screen.Table("partition", "slots", "nodes, in order of preference");
        foreach (PartitionStatus partition in ring.Partitions)
            partitions.AddRow($"{partition.Partition}", $"{partition.FirstSlot}-{partition.LastSlot}", string.Join(' ', partition.Replicas));
        Screen.Console.Write(partitions);
    }
}
