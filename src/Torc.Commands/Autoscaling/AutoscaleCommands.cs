using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Autoscaling;

/// <summary>
/// TORC.AUTOSCALE: reports the controller's decisions and changes the scaling policy, which is stored in the cluster
/// map. Clients cannot choose a provisioner through this command.
/// </summary>
internal static class AutoscaleCommands
{
    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript;

    /// <summary>
    /// Computes the new policy from the current policy and the subcommand's numeric arguments. Returns null if the
    /// subcommand does not apply in the current mode.
    /// </summary>
    private delegate ScalingPolicy? PolicyChange(ScalingPolicy policy, int[] numbers);

    private static readonly PolicySubcommand[] PolicySubcommands =
    [
        new("on",
            "Lets the autoscaler change node weights, add nodes and drain nodes.",
            static (policy, _) => policy with { Mode = ScalingMode.On, IsPaused = false }),
        new("suggest",
            "Makes the autoscaler report what it would do, without acting.",
            static (policy, _) => policy with { Mode = ScalingMode.Suggest, IsPaused = false }),
        new("pause",
            "Pauses the autoscaler. An action that is in progress still finishes.",
            static (policy, _) => policy.Mode == ScalingMode.Off ? null : policy with { IsPaused = true }),
        new("resume",
            "Resumes the autoscaler in the mode that it had before the pause.",
            static (policy, _) => policy.Mode == ScalingMode.Off ? null : policy with { IsPaused = false }),
        new("off",
            "Turns the autoscaler off. An action that is in progress still finishes.",
            static (policy, _) => policy with { Mode = ScalingMode.Off, IsPaused = false }),
        new("bounds",
            "Sets the minimum and maximum number of nodes.",
            static (policy, numbers) => policy with { NodesMin = numbers[0], NodesMax = numbers[1] }, "min max", 1, ClusterMap.NodesMax),
        new("goal",
            "Sets the target for 99th-percentile latency.",
            static (policy, numbers) => policy with { P99GoalMs = numbers[0] }, "milliseconds",
            1, ScalingPolicy.P99GoalMsMax, Alias: "latency-target"),
        new("cool-down",
            "Sets how long load must stay low before nodes are removed. Nodes are added after a fifth of that time.",
            static (policy, numbers) => policy with { CoolDownSeconds = numbers[0] }, "seconds", 1, ScalingPolicy.CoolDownSecondsMax),
        new("processor", "Sets the target for the average CPU usage of the nodes.",
            static (policy, numbers) => policy with { ProcessorPercent = numbers[0] }, "percent",
            ScalingPolicy.ProcessorPercentMin, ScalingPolicy.ProcessorPercentMax, Alias: "cpu-target"),
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "torc.autoscale", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Administration, Group = "cluster",
            Syntax = "<subcommand> [argument ...]", Summary = "Groups the subcommands that control autoscaling.",
            Subcommands =
            [
                new()
                {
                    Name = "torc.autoscale|status",
                    Arity = 2,
                    Kind = CommandKind.Session,
                    OnSession = OnStatus,
                    Flags = Flags,
                    Categories = CategoryNames.Administration,
                    Group = "cluster",
                    Summary = "Reports the scaling policy, the autoscaler's current decision and its reason, recent "
                        + "actions, and each node's load.",
                },
                .. PolicySubcommands.Select(static subcommand => subcommand.Spec),
                HelpCommand.Make("torc.autoscale", "1.0.0", CategoryNames.Administration,
                    ["STATUS",
                        "    Shows the scaling policy, the reason for the current decision, and each node's load.",
                        .. PolicySubcommands.SelectMany(static subcommand => subcommand.Help)], "cluster"),
            ],
        },
    ];

    private static void OnStatus(in SessionContext context)
    {
        if (!ClusterCommands.TryMap(context, out ClusterMap map))
            return;
        (ScalingState state, string reason, string provisioner) = context.Session.Node.Autoscaler.Status;
        ScalingPolicy policy = state.Policy;
        ByteWriter reply = context.Reply;
        (string, string)[] texts = [("mode", policy.StatusText), ("reason", reason), ("provisioner", provisioner)];
        (string, long)[] numbers =
        [
            ("controller", state.Controller == NodeInfo.NoId ? -1 : state.Controller), ("nodes-min", policy.NodesMin), ("nodes-max", policy.NodesMax),
            ("p99-goal-ms", policy.P99GoalMs), ("cool-down-seconds", policy.CoolDownSeconds), ("processor-percent", policy.ProcessorPercent),
        ];
        reply.MapHeader(texts.Length + numbers.Length + 2, context.Request.Protocol);
        foreach ((string name, string text) in texts)
        {
            reply.Bulk(name);
            reply.Bulk(text);
        }
        WriteNumbers(reply, numbers);
        reply.Bulk("nodes"u8);
        reply.ArrayHeader(map.Nodes.Count);
        foreach (NodeInfo node in map.Nodes)
            WriteNode(context, node, state.AddedNodes.Contains(node.Id));
        reply.Bulk("notes"u8);
        reply.ArrayHeader(state.Notes.Length);
        foreach (ScalingNote note in state.Notes)
        {
            reply.ArrayHeader(2);
            reply.Integer(note.WallMs);
            reply.Bulk(note.Text);
        }
    }

    /// <summary>Writes a node's status. The load fields are omitted if the node is down.</summary>
    private static void WriteNode(in SessionContext context, NodeInfo node, bool wasAutoAdded)
    {
        (string, long)[] measured = context.Session.Node.Loads.Of(node.Id) is not { } load ? [] :
        [
            ("processor-percent", (long)Math.Round(load.CpuUsage * 100)),
            ("requests-per-second", (long)Math.Round(load.RequestsPerSecond)), ("p99-microseconds", load.P99Micros),
            ("memory-bytes", load.MemoryBytes), ("memory-bytes-max", load.MemoryBytesMax), ("memory-fill-percent", (long)Math.Round(load.MemoryFill * 100)),
            ("disk-bytes", load.DiskBytes), ("disk-bytes-max", load.DiskBytesMax), ("disk-fill-percent", (long)Math.Round(load.DiskFill * 100)),
        ];
        (string, long)[] numbers = [("id", node.Id), ("weight", node.Weight), ("added", wasAutoAdded ? 1 : 0), .. measured];
        context.Reply.MapHeader(numbers.Length, context.Request.Protocol);
        WriteNumbers(context.Reply, numbers);
    }

    private static void WriteNumbers(ByteWriter reply, (string Name, long Value)[] numbers)
    {
        foreach ((string name, long value) in numbers)
        {
            reply.Bulk(name);
            reply.Integer(value);
        }
    }

    /// <summary>A subcommand that changes the policy.</summary>
    /// <param name="Syntax">
    /// The names of the numeric arguments, each of which ranges from <paramref name="Min"/> to
    /// <paramref name="Max"/>.
    /// </param>
    /// <param name="Alias">A second name, which help and messages prefer.</param>
    private sealed record PolicySubcommand(
        string Name, string Summary, PolicyChange Change, string Syntax = "", int Min = 0, int Max = 0,
        string? Alias = null)
    {
        public string ShownName => Alias ?? Name;

        private string[] Numbers => Syntax.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        public string[] Help =>
        [
            ShownName.ToUpperInvariant() + string.Concat(Numbers.Select(static number => $" <{number}>")),
            "    " + Summary,
        ];

        public CommandSpec Spec => new()
        {
            Name = "torc.autoscale|" + Name,
            PreferredName = Alias is null ? null : "torc.autoscale|" + Alias,
            Arity = 2 + Numbers.Length,
            Kind = CommandKind.Plan,
            MakePlan = () => new Plan(this),
            MinClusterLevel = ClusterLevel.Scaling,
            Flags = Flags | CommandFlags.NoMulti,
            Categories = CategoryNames.Administration,
            Group = "cluster",
            Syntax = Syntax,
            Summary = Summary,
        };
    }

    /// <summary>
    /// Submits the policy change as an update of the cluster map, and replies once the nodes have it.
    /// </summary>
    private sealed class Plan(PolicySubcommand subcommand) : MapPlan("the scaling rules")
    {
        public override void Start(PlanContext context)
        {
            int[] numbers = new int[context.Arguments.Count - 2];
            if (Validate(context, numbers) is { } error)
            {
                context.Reply.Error("ERR " + error);
                context.Finish();
                return;
            }
            string command =
                string.Join(' ', numbers.Select(static number => $"{number}").Prepend(subcommand.ShownName));
            var note = new ScalingNote(context.Session.Now.WallMs, $"Set by the operator: {command}.");
            Submit(context, new OperatorRequest.ChangeScaling(policy => subcommand.Change(policy, numbers) ?? policy, note));
        }

        private string? Validate(PlanContext context, int[] numbers)
        {
            ClusterMap map = context.Session.View.Map!;
            for (int at = 0; at < numbers.Length; at++)
            {
                if (!ArgumentText.TryInteger(context.Arguments[at + 2], out long number) || number < subcommand.Min || number > subcommand.Max)
                    return $"'{context.Arguments[at + 2].Text()}' is not a number from {subcommand.Min} to {subcommand.Max}. "
                        + $"Usage: {subcommand.Help[0]}";
                numbers[at] = (int)number;
            }
            if (numbers is [int least, int most] && (least > most || most < map.ReplicationFactor))
            {
                return least > most
                    ? $"the lower bound {least} is above the upper bound {most}. Use BOUNDS {most} {least}"
                    : $"the upper bound {most} is below the replication factor {map.ReplicationFactor}. "
                        + "Raise the bound, or lower the replication factor first";
            }
            return subcommand.Change(ScalingState.Of(map).Policy, numbers) is null
                ? "autoscaling is off. Enable it with ON or SUGGEST first"
                : null;
        }
    }
}
