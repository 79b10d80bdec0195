using System.Globalization;
using Torc.Commands.ConflictPolicies;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Node.Clients.Access;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>
/// TORC.CLUSTER: plans, requests and monitors cluster changes. Once a change is decided, it continues even if the node
/// that received the request fails.
/// </summary>
internal static class ChangeCommands
{
    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;

    private static readonly string[] Help =
    [
        "PLAN <change>", "    Preview the data that a change would move, and any warnings, without applying it.",
        "JOIN [<peer address> ...]", "    Add all nodes that are waiting to join, or only those named.",
        "LEAVE <node> [<node> ...]", "    Move all data off running nodes, and then remove them from the cluster.",
        "REMOVE <node> [<node> ...]",
        "    Remove nodes that are permanently lost. Other nodes take over their replicas.",
        "REPLACE <node> [<peer address>]",
        "    Give all replicas of <node> to a node that is waiting to join, and remove <node>.",
        "WEIGHT <node> <weight>", "    Change a node's share of the data.",
        "REBALANCE", "    Move replicas to neighbors in a ring, so that each node has few peers.",
        "REPLICAS <number> | <dc>:<number>[,<dc>:<number> ...]",
        "    Change the replication factor, for the cluster or for each data center.",
        "DATABASE <db> [READ <level>] [WRITE <level>] [PIPELINE-ORDER <order>] [SLOPPY-QUORUM on|off] "
            + "[LOCAL-READS on|off]",
        "    Change a database's default consistency levels, pipeline order and use of sloppy quorums.",
        "POLICY <db> [lww | linearizable | siblings | active-active]",
        "    Show a database's conflict policy, or change it if the database is empty.",
        "FAILOVER <dc> [FORCE]", "    Declare an unreachable data center lost, and continue without it.",
        "FAILBACK <dc> [FORGET]", "    Add a lost data center again, or stop waiting for it.",
        "CANCEL", "    Stop the change that is in progress. Data that has already moved is not moved back.",
        "RECOVER-VOTERS <node> [<node> ...]",
        "    Continue without the named voters after a majority of the voters is permanently lost.",
        "REQUEST <number>", "    Show the outcome of a change that was requested on this node.",
        "STATUS", "    Show the cluster map's epoch, the progress of the current change, and each node's state.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "torc.cluster", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Administration, Group = "cluster",
            Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that change the cluster's membership and replication.",
            Subcommands =
            [
                Make("plan", -3, OnPlan, $"change: {ChangeArguments.Syntax}",
                    "Previews the data that a change would move, and any warnings, without applying the change."),
                Make("join", -2, OnChange, "[address [address ...]]",
                    "Adds nodes that were started with --seeds: all that have contacted this node, or those with the "
                        + "given peer addresses."),
                Make("leave", -3, OnChange, "node [node ...]",
                    "Moves all data off running nodes, and then removes them from the cluster permanently."),
                Make("remove", -3, OnChange, "node [node ...]",
                    "Removes nodes that are permanently lost. Other nodes take over their replicas."),
                Make("replace", -3, OnChange, "node [address]",
                    "Gives all replicas of a node to a new node that was started with --seeds, and removes the old "
                        + "node."),
                Make("weight", 4, OnChange, "node weight", "Changes a node's share of the data."),
                Make("rebalance", 2, OnChange, "",
                    "Moves replicas to neighbors in a ring, as in a new cluster, so that each node has few peers."),
                Make("copies", 3, OnChange, "number", "Changes the replication factor.") with
                {
                    PreferredName = "torc.cluster|replicas",
                },
                Make("keyspace", -5, OnChange,
                    "db [READ level] [WRITE level] [PIPELINE-ORDER order] [SLOPPY-QUORUM <ON | OFF>] "
                    + "[LOCAL-READS <ON | OFF>]",
                    "Changes a database's default consistency levels, pipeline order, use of sloppy quorums and local "
                    + "reads.") with
                {
                    PreferredName = "torc.cluster|database", Databases = DatabaseNeeds.InArguments(2, 2),
                },
                Make("policy", -3, null, "db [lww | linearizable | siblings | active-active]",
                    "Returns a database's conflict policy, or changes it if the database is empty. A change returns "
                        + "after every running node has applied it.") with
                {
                    Kind = CommandKind.Plan, MakePlan = static () => new PolicyPlan(), Check = PolicyPlan.Check, MinClusterLevel = ClusterLevel.ConflictPolicies,
                    Databases = DatabaseNeeds.InArguments(2, 2),
                    Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
                },
                Make("failover", -3, OnChange, "dc [FORCE]",
                    "Declares an unreachable data center lost, and continues without it. FORCE accepts that QUORUM "
                        + "writes may be lost, and also removes all other nodes that are down."),
                Make("failback", -3, OnChange, "dc [FORGET]",
                    "Adds the waiting nodes of a lost data center, with its former number of replicas. FORGET stops "
                        + "waiting for the data center instead."),
                Make("cancel", 2, OnCancel, "", "Stops the change that is in progress. Data that has already moved is "
                    + "not moved back, and the rest stays in place."),
                Make("recover-voters", -3, OnRecoverVoters, "node [node ...]",
                    "Continues without the named voters after a majority of the voters is permanently lost. Use it "
                        + "only for disaster recovery: if one of them is still running where this node cannot reach "
                        + "it, the cluster splits in two, and writes are lost when the halves reconnect."),
                Make("request", 3, OnRequest, "number", "Returns the state (deciding, decided or refused) of a change "
                    + "that was requested on this node, with an explanation."),
                Make("status", 2, OnStatus, "", "Reports the cluster map's epoch, the progress of the current change "
                    + "and what it is waiting for, and each node's state."),
                HelpCommand.Make("torc.cluster", "1.0.0", CategoryNames.Administration, Help, "cluster"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, SessionHandler? handler, string syntax, string summary) => new()
    {
        Name = "torc.cluster|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = Flags,
        Categories = CategoryNames.Administration,
        Group = "cluster",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnPlan(in SessionContext context)
    {
        if (TryPlan(context, 2, out _, out PlacementPlan plan))
            WritePlan(context, plan, number: 0);
    }

    private static void OnChange(in SessionContext context)
    {
        if (TryPlan(context, 1, out OperatorRequest change, out PlacementPlan plan))
            WritePlan(context, plan, Submit(context, change));
    }

    /// <summary>Submits a change to the control plane, and returns its request number.</summary>
    private static long Submit(in SessionContext context, OperatorRequest request)
    {
        var authorization = new MapAuthorization(context.Session, context.Request);
        return context.Host.RequestChange(request with { Authorize = authorization.Check });
    }

    /// <summary>
    /// Gets the cluster map for planning a change, or writes an error. A removed node refuses, because its map is
    /// stale.
    /// </summary>
    private static bool TryMap(in SessionContext context, out ClusterMap map)
    {
        // Removed and all later states mean that this node is no longer a member.
        if (context.View.Membership < MembershipState.Removed)
            return ClusterCommands.TryMap(context, out map);
        map = null!;
        context.Reply.Error(context.View.NotMemberError!);
        return false;
    }

    private static void OnCancel(in SessionContext context)
    {
        if (!TryMap(context, out ClusterMap map))
            return;
        if (map.IsChanging)
            context.Reply.Integer(Submit(context, new OperatorRequest.Cancel()));
        else
            context.Reply.Error("ERR no cluster change is in progress"u8);
    }

    private static void OnRecoverVoters(in SessionContext context)
    {
        if (!TryMap(context, out _))
            return;
        if (ChangeArguments.NodeIds(context.Arguments, 2, out string problem) is { } lost)
            context.Reply.Integer(Submit(context, new OperatorRequest.RecoverVoters(lost)));
        else
            context.Reply.Error(problem);
    }

    private static bool TryPlan(
        in SessionContext context, int at, out OperatorRequest change, out PlacementPlan plan)
    {
        change = null!;
        plan = null!;
        if (!TryMap(context, out ClusterMap map))
            return false;
        if (ChangeArguments.ReadFailover(context.Arguments, at, context.Session.Node) is { } failover)
        {
            plan = failover.PlanFor(map);
            change = failover;
        }
        else if (ChangeArguments.Read(context.Arguments, at, context.View, out string problem) is { } request)
        {
            plan = ScalingSteps.PlanOperatorChange(map, request);
            // Attach the plan that the operator is shown, and the map on which that plan is based.
            change = new OperatorRequest.Change(request) { ShownPlan = (map, plan) };
        }
        else
        {
            context.Reply.Error(problem);
            return false;
        }
        if (plan.Refusal is null)
            return true;
        context.Reply.Error($"ERR {plan.Refusal}");
        return false;
    }

    /// <param name="number">The request number, or 0 if the plan is only a preview.</param>
    private static void WritePlan(in SessionContext context, PlacementPlan plan, long number)
    {
        ByteWriter reply = context.Reply;
        ClusterMap map = context.View.Map!;
        reply.MapHeader(plan.Peers is null ? 7 : 9, context.Request.Protocol);
        reply.Bulk("request"u8);
        reply.Integer(number);
        reply.Bulk("partitions"u8);
        reply.Integer(plan.Moves.Count);
        reply.Bulk("copies"u8);
        reply.Integer(plan.ReplicasMoved);
        reply.Bulk("replicas"u8);
        reply.Integer(plan.ReplicasAfter);
        reply.Bulk("bytes"u8);
        reply.Integer(EstimateBytes(context, map, plan.ReplicasMoved));
        reply.Bulk("warnings"u8);
        string[] warnings = [.. plan.Warnings, .. ChangeWaits.WarningsFor(context.View, plan)];
        reply.ArrayHeader(warnings.Length);
        foreach (string warning in warnings)
            reply.Bulk(warning);
        reply.Bulk("nodes"u8);
        WriteReplicaCounts(reply, map, plan);
        if (plan.Peers is not { } peers)
            return;
        reply.Bulk("peers-before"u8);
        reply.Bulk(peers.Before.ToString("F1", CultureInfo.InvariantCulture));
        reply.Bulk("peers-after"u8);
        reply.Bulk(peers.After.ToString("F1", CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// Writes, for each node: its ID, address, state in the plan's first map, replica count before and after the
    /// change, and the number of replicas that it receives.
    /// </summary>
    private static void WriteReplicaCounts(ByteWriter reply, ClusterMap map, PlacementPlan plan)
    {
        ClusterMap first = plan.FirstMap!;
        NodeInfo[] nodes = [.. first.Nodes.Concat(map.Nodes).DistinctBy(node => node.Id).OrderBy(node => node.Id)];
        var additions = plan.Moves.SelectMany(move => move.Added).CountBy(node => node).ToDictionary();
        var drops = plan.Moves.SelectMany(move => move.Dropped).CountBy(node => node).ToDictionary();
        reply.ArrayHeader(nodes.Length);
        foreach (NodeInfo node in nodes)
        {
            int now = map.CountReplicasOn(node.Id);
            int added = additions.GetValueOrDefault(node.Id);
            int dropped = drops.GetValueOrDefault(node.Id);
            reply.ArrayHeader(6);
            reply.Integer(node.Id);
            reply.Bulk(node.PeerAddress);
            reply.Bulk(node.State.ToString().ToLowerInvariant());
            reply.Integer(now);
            reply.Integer(now + added - dropped);
            reply.Integer(added);
        }
    }

    /// <summary>Estimates the bytes to move from the average size of this node's replicas.</summary>
    private static long EstimateBytes(in SessionContext context, ClusterMap map, int replicas)
    {
        int held = map.CountReplicasOn(context.View.Self);
        return held == 0 ? 0 : (long)((double)context.Host.Storage.RecordBytes / held * replicas);
    }

    private static void OnRequest(in SessionContext context)
    {
        ArgumentText.TryInteger(context.Arguments[2], out long number);
        ClusterRequestReport? report = context.ChangeRequests.FirstOrDefault(known => known.Number == number);
        if (report is null && number > 0 && number <= context.Host.LastChangeRequested && context.ChangeRequests.All(known => known.Number < number))
            report = new ClusterRequestReport(number, ClusterRequestState.Deciding,
                "submitted and waiting for a decision");
        if (report is null)
        {
            context.Reply.Error($"ERR this node has no record of request {context.Arguments[2].Text()}; ask the node "
                + "that received the request, which remembers it until it restarts");
            return;
        }
        context.Reply.ArrayHeader(2);
        context.Reply.Bulk(report.State.ToString().ToLowerInvariant());
        context.Reply.Bulk(report.Text);
    }

    private static void OnStatus(in SessionContext context)
    {
        // A removed node has at most a stale map, from when it was still a member.
        bool isRemoved = context.View.Membership >= MembershipState.Removed;
        if (isRemoved && context.View.Map is null)
        {
            context.Reply.Error(context.View.NotMemberError!);
            return;
        }
        if (!ClusterCommands.TryMap(context, out ClusterMap map))
            return;
        ByteWriter reply = context.Reply;
        int planned = 0, pending = 0;
        for (int partition = 0; partition < map.PartitionCount && !isRemoved; partition++)
        {
            planned += map.MoveOf(partition) is { Stage: MoveStage.Planned } ? 1 : 0;
            pending += map.MoveOf(partition) is { Stage: MoveStage.Pending } ? 1 : 0;
        }
        bool hasFailovers = map.Failovers.Id != 0 && !isRemoved;
        reply.MapHeader(hasFailovers ? 11 : 10, context.Request.Protocol);
        reply.Bulk("epoch"u8);
        reply.Integer((long)map.Epoch);
        reply.Bulk("self"u8);
        reply.Integer(context.View.Self);
        reply.Bulk("standing"u8);
        reply.Bulk(context.View.Membership.ToString().ToLowerInvariant());
        reply.Bulk("changing"u8);
        reply.Integer(map.IsChanging && !isRemoved ? 1 : 0);
        reply.Bulk("moves-planned"u8);
        reply.Integer(planned);
        reply.Bulk("moves-begun"u8);
        reply.Integer(pending);
        IReadOnlyList<string> waits = ChangeWaits.Describe(context.View);
        reply.Bulk("waits"u8);
        reply.ArrayHeader(waits.Count);
        foreach (string wait in waits)
            reply.Bulk(wait);
        reply.Bulk("voters"u8);
        reply.ArrayHeader(map.Voters.Count);
        foreach (ushort voter in map.Voters)
            reply.Integer(voter);
        reply.Bulk("candidates"u8);
        reply.ArrayHeader(context.View.Candidates.Length);
        foreach (NodeInfo candidate in context.View.Candidates)
            reply.Bulk(candidate.PeerAddress);
        reply.Bulk("nodes"u8);
        reply.ArrayHeader(map.Nodes.Count);
        foreach (NodeInfo node in map.Nodes)
        {
            reply.ArrayHeader(7);
            reply.Integer(node.Id);
            reply.Bulk(node.PeerAddress);
            reply.Bulk(node.State.ToString().ToLowerInvariant());
            reply.Bulk(context.View.IsUp(node.Id) ? "up"u8 : "down"u8);
            reply.Integer((long)(context.View.PeerOf(node.Id)?.MapEpoch ?? 0));
            reply.Bulk(node.Host);
            reply.Integer(node.RespPort);
        }
        if (hasFailovers)
            WriteFailovers(reply, map);
    }

    /// <summary>The name and the state of each data center that was ever declared lost.</summary>
    private static void WriteFailovers(ByteWriter reply, ClusterMap map)
    {
        string[] names = [.. map.Failovers.All.Select(static failover => failover.DataCenter).Distinct()];
        reply.Bulk("failovers"u8);
        reply.ArrayHeader(names.Length);
        foreach (string name in names)
        {
            NodeInfo? member = map.Nodes.FirstOrDefault(node => node.DataCenter == name);
            reply.ArrayHeader(2);
            reply.Bulk(name);
            reply.Bulk((map.Failovers.Find(name), member) switch
            {
                (null, null) => "forgotten",
                (null, _) => FailbackRules.IsUnfinished(map, name) ? "unfinished" : "returned",
                (_, null) => "lost",
                _ => map.IsLost(member.Id) ? "merging" : "joined",
            });
        }
    }
}
