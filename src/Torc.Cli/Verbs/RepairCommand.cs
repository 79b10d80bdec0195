using System.CommandLine;
using System.Globalization;
using Spectre.Console;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Core.Maps;
using Torc.Platform.Settings;
using Torc.Platform.Text;
using Torc.Services.Health;

namespace Torc.Cli.Verbs;

/// <summary>
/// <c>torc repair</c>: makes every node compare its partitions with their other replicas immediately. Anti-entropy does
/// this continuously, so the command is only needed to avoid the wait, or to confirm that all replicas are identical.
/// </summary>
internal static class RepairCommand
{
    private const int PollMs = 200;

    /// <summary>The number of polls within which a node publishes a Merkle root after its tree has changed.</summary>
    private const int RootPollsMax = 40;

    internal static Command Make()
    {
        Option<string> node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
        var partitions = new Argument<string[]>("partition")
        {
            Description = "A partition to repair, as 'torc ring --partitions' lists it. Default: all.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var command = new Command("repair",
            "Compare all replicas now, and copy any missing data between them.") { partitions, node };
        var access = new AccessOptions(command);
        command.SetAction((parsed, _) =>
        {
            int[] chosen = [.. (parsed.GetValue(partitions) ?? []).Select(NumberOf)];
            return Interruption.RunCancelable(cancelled => Run(parsed.GetValue(node)!, access.Read(parsed), chosen, cancelled));
        });
        return command;
    }

    private static int NumberOf(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int partition)
        ? partition
        : throw new SettingException(
            $"'{text}' is not a partition number. 'torc ring --partitions' lists the partitions; "
                + "omit them to repair all.");

    private static async Task<int> Run(string node, NodeAccess access, int[] partitions, CancellationToken cancelled)
    {
        if (await NodeClient.Get(node, access, "/v1/status", StatusJson.Default.ClusterStatus, cancelled) is not { } answer)
            return ExitCode.Failed;
        ClusterStatus cluster = answer.Value;
        if (cluster.Nodes.Any(member => member.Id == cluster.AnsweredBy && member.State is "removed" or "lost"))
        {
            Console.Error.WriteLine(
                $"torc: node {cluster.AnsweredBy} was removed from the cluster: use --node with a current member.");
            return ExitCode.Failed;
        }
        var nodes = new List<RepairedNode>();
        try
        {
            bool isComplete = Start(cluster, access, [.. partitions.Select(static partition => $"{partition}")], nodes);
            if (nodes.Count == 0)
                return ExitCode.Failed;
            await Follow(nodes, cancelled);
            if (cancelled.IsCancellationRequested)
            {
                Console.Error.WriteLine(
                    "torc: the repair continues in the background; run this command again to see its progress.");
                return ExitCode.Failed;
            }
            isComplete &= Report(nodes);
            isComplete &= await CompareRoots(cluster, nodes, partitions, cancelled);
            return isComplete ? ExitCode.Done : ExitCode.Failed;
        }
        catch (RefusedException error)
        {
            Console.Error.WriteLine($"torc: {error.Reason}");
            return ExitCode.Failed;
        }
        finally
        {
            nodes.ForEach(static repaired => repaired.Dispose());
        }
    }

    /// <summary>Starts the repair on every node. Returns false if a node could not be reached.</summary>
    private static bool Start(ClusterStatus cluster, NodeAccess access, string[] partitions, List<RepairedNode> nodes)
    {
        bool isComplete = true;
        foreach (NodeStatus status in cluster.Nodes)
        {
            try
            {
                var repaired = new RepairedNode(status.Id, NodeConnection.Open(status.RespAddress, access));
                nodes.Add(repaired);
                if (!repaired.Start(partitions))
                    Screen.Console.WriteLine($"node {status.Id}: a repair is already running; showing its progress");
            }
            catch (IOException error)
            {
                Console.Error.WriteLine($"torc: node {status.Id} is not included: {error.Message}");
                isComplete = false;
            }
        }
        return isComplete;
    }

    private static async Task Follow(List<RepairedNode> nodes, CancellationToken cancelled)
    {
        if (Console.IsErrorRedirected)
        {
            await Poll(nodes, static () => { }, cancelled);
            return;
        }
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        await console.Progress().AutoClear(true)
            .Columns(new TaskDescriptionColumn { Alignment = Justify.Left }, new ProgressBarColumn(), new PercentageColumn())
            .StartAsync(async context =>
            {
                ProgressTask[] tasks = [.. nodes.Select(repaired => context.AddTask($"node {repaired.Id}"))];
                await Poll(nodes, () => Show(nodes, tasks), cancelled);
            });
    }

    private static void Show(List<RepairedNode> nodes, ProgressTask[] tasks)
    {
        for (int i = 0; i < tasks.Length; i++)
        {
            RepairedNode repaired = nodes[i];
            tasks[i].MaxValue = Math.Max(1, repaired.Comparisons);
            tasks[i].Value = repaired.IsRunning ? repaired.ComparisonsDone : tasks[i].MaxValue;
            tasks[i].Description = Markup.Escape($"node {repaired.Id}: {Screen.FormatCount(repaired.Delta("rows_fetched"))} rows fetched");
        }
    }

    private static async Task Poll(List<RepairedNode> nodes, Action show, CancellationToken cancelled)
    {
        while (nodes.Exists(static repaired => repaired.IsRunning) && !cancelled.IsCancellationRequested)
        {
            await Task.Delay(PollMs, CancellationToken.None);
            nodes.ForEach(static repaired => repaired.Refresh());
            show();
        }
    }

    /// <summary>Prints each node's results. Returns false if some replicas could not be compared.</summary>
    private static bool Report(List<RepairedNode> nodes)
    {
        Table table = Screen.Table("node", "replicas compared", "not compared", "rows listed", "rows fetched",
            "bytes compared", "");
        foreach (RepairedNode repaired in nodes)
        {
            table.AddRow(
                Screen.FormatCount(repaired.Id), Screen.FormatCount(repaired.ComparisonsDone - repaired.ComparisonsSkipped), Screen.FormatCount(repaired.ComparisonsSkipped),
                Screen.FormatCount(repaired.Delta("rows_compared")), Screen.FormatCount(repaired.Delta("rows_fetched")), ByteSize.Format(repaired.Delta("bytes_compared")),
                Markup.Escape(repaired.Failure ?? ""));
        }
        Screen.Console.Write(table);
        bool isComplete = nodes.TrueForAll(static repaired => repaired.Failure is null && repaired.ComparisonsSkipped == 0);
        if (!isComplete)
            Console.Error.WriteLine("torc: not everything was compared: a node is down, or a replica is still catching "
                + "up. Run this again when torc status shows all nodes up.");
        return isComplete;
    }

    /// <summary>
    /// Returns the actual number of replicas per partition, which is below the replication factor if there are too few
    /// nodes.
    /// </summary>
    private static int ReplicaCountOf(ClusterStatus cluster) =>
        ReplicationFactor.TryParse(cluster.Copies, out ReplicationFactor? wanted, out _) && wanted.IsByDataCenter
        ? wanted.ByDataCenter.Sum(center => Math.Min(center.Replicas, cluster.Nodes.Count(node => node.DataCentre == center.DataCenter)))
        : Math.Min(cluster.ReplicationFactor, cluster.Nodes.Count);

    /// <summary>
    /// Compares the replicas' Merkle roots, and prints how many partitions match. Returns false if any partition does
    /// not.
    /// </summary>
    private static async Task<bool> CompareRoots(ClusterStatus cluster, List<RepairedNode> nodes, int[] partitions, CancellationToken cancelled)
    {
        int[] wanted = partitions.Length > 0 ? [.. partitions.Distinct().Order()] : [.. Enumerable.Range(0, cluster.Partitions)];
        int replicas = ReplicaCountOf(cluster);
        int[] mismatched = wanted;
        for (int poll = 0; poll < RootPollsMax && mismatched.Length > 0 && !cancelled.IsCancellationRequested; poll++)
        {
            if (poll > 0)
                await Task.Delay(PollMs, CancellationToken.None);
            ILookup<long, string> roots = nodes.SelectMany(static repaired => repaired.MerkleRoots())
                .ToLookup(static root => root.Partition, static root => root.Root);
            if (roots.Count == 0)
            {
                Screen.Console.WriteLine("This cluster keeps no Merkle trees (one replica of each key, or "
                    + "storage = memory), so there are no roots to compare.");
                return true;
            }
            mismatched = [.. wanted.Where(partition => roots[partition].Count() < replicas || roots[partition].Distinct().Count() > 1)];
        }
        Screen.Console.WriteLine(
            $"{wanted.Length - mismatched.Length} of {wanted.Length} partitions: all {replicas} replicas are identical.");
        if (mismatched.Length == 0)
            return true;
        string sample = string.Join(' ', mismatched.Take(16)) + (mismatched.Length > 16 ? " …" : "");
        Screen.Console.WriteLine(
            $"Not confirmed: {sample}. Concurrent writes make replicas differ briefly; "
                + "run this again for those partitions.");
        return false;
    }
}
