using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>Parses the arguments of TORC.CLUSTER into a change request, or into an error for the operator.</summary>
internal static class ChangeArguments
{
    public const string Syntax = "JOIN [address ...] | LEAVE node [node ...] | REMOVE node [node ...] | REPLACE node [address] | WEIGHT node weight | "
        + "REBALANCE | REPLICAS number-or-dc:number,... | "
        + "DATABASE db [READ level] [WRITE level] [PIPELINE-ORDER order] [SLOPPY-QUORUM <ON | OFF>] "
        + "[LOCAL-READS <ON | OFF>] | "
        + "FAILOVER dc [FORCE] | FAILBACK dc [FORGET]";

    /// <summary>
    /// Parses the arguments from index <paramref name="at"/> onward. On failure, returns null and sets
    /// <paramref name="problem"/> to the error.
    /// </summary>
    public static ChangeRequest? Read(CommandBuffer arguments, int at, ClusterView view, out string problem)
    {
        problem = $"ERR no valid change was given; expected {Syntax}";
        string verb = at < arguments.Count ? arguments[at].Text().ToUpperInvariant() : "";
        int count = arguments.Count - at - 1;
        switch (verb)
        {
            case "JOIN":
                return Candidates(arguments, at + 1, view, out problem) is { } joining ? new ChangeRequest.Join(joining) : null;
            case "LEAVE" when count > 0:
                return Nodes(arguments, at + 1, view, expectsUp: true, out problem) is { } leaving ? new ChangeRequest.Leave(leaving) : null;
            case "REMOVE" when count > 0:
                return Nodes(arguments, at + 1, view, expectsUp: false, out problem) is { } removed ? new ChangeRequest.Remove(removed) : null;
            case "REPLACE" when count is 1 or 2:
                return Replace(arguments, at + 1, view, out problem);
            case "WEIGHT" when count == 2:
                return Number(arguments, at + 1, ushort.MaxValue, out problem) is { } node && Number(arguments, at + 2, int.MaxValue, out problem) is { } weight
                    ? new ChangeRequest.Weight((ushort)node, (int)weight) : null;
            case "REBALANCE" when count == 0:
                return new ChangeRequest.Rebalance();
            case "REPLICAS" or "COPIES" when count == 1:
                return ParseReplicationFactor(arguments[at + 1].Text(), out problem);
            case "DATABASE" or "KEYSPACE" when count is 3 or 5 or 7:
                return Keyspace(arguments, at + 1, view, out problem);
            case "FAILBACK" when count == 1:
                return Failback(arguments[at + 1].Text(), view);
            case "FAILBACK" when count == 2 && IsWord(arguments, at + 2, "FORGET"):
                return new ChangeRequest.ForgetLost(arguments[at + 1].Text());
            default:
                return null;
        }
    }

    /// <summary>
    /// Parses the arguments from index <paramref name="at"/> onward as a FAILOVER request, or returns null.
    /// </summary>
    public static OperatorRequest.FailOver? ReadFailover(CommandBuffer arguments, int at, TorcNode node)
    {
        bool isForced = arguments.Count == at + 3 && IsWord(arguments, at + 2, "FORCE");
        if ((arguments.Count != at + 2 && !isForced) || !IsWord(arguments, at, "FAILOVER"))
            return null;
        string name = arguments[at + 1].Text();
        return new OperatorRequest.FailOver(map => DataCenterOutage.PlanFailover(node, map, name, isForced));
    }

    private static ChangeRequest.Failback Failback(string dataCenter, ClusterView view)
    {
        IEnumerable<NodeInfo> waiting = view.Candidates.Where(node => node.DataCenter == dataCenter);
        return new(dataCenter, [.. waiting.OrderBy(static node => node.PeerAddress, StringComparer.Ordinal)]);
    }

    private static bool IsWord(CommandBuffer arguments, int at, string word) =>
        arguments[at].Text().Equals(word, StringComparison.OrdinalIgnoreCase);

    private static List<NodeInfo>? Candidates(CommandBuffer arguments, int at, ClusterView view, out string problem)
    {
        problem = "ERR no node is waiting to join through this node. Start the new node with --seeds and the peer "
            + "address of any member. If you already have, try again in a moment, or send this command to a member "
            + "that is listed in its --seeds";
        if (at == arguments.Count)
            return view.Candidates.IsEmpty ? null : [.. view.Candidates];
        var named = new List<NodeInfo>();
        for (; at < arguments.Count; at++)
        {
            string address = arguments[at].Text();
            NodeInfo? candidate = view.Candidates.FirstOrDefault(node => node.PeerAddress == address);
            if (candidate is null)
            {
                string others = view.Candidates.IsEmpty
                    ? "no node is waiting"
                    : $"waiting: {string.Join(", ", view.Candidates.Select(node => node.PeerAddress))}";
                problem = $"ERR {address} has not asked this node to join ({others}). Start it with --seeds and the "
                    + "peer address of any member. If you already have, try again in a moment, or send this command to "
                    + "a member that is listed in its --seeds";
                return null;
            }
            named.Add(candidate);
        }
        return named;
    }

    private static List<ushort>? Nodes(CommandBuffer arguments, int at, ClusterView view, bool expectsUp, out string problem)
    {
        List<ushort>? nodes = NodeIds(arguments, at, out problem);
        foreach (ushort node in nodes ?? [])
        {
            bool isMember = view.Map!.NodeOf(node) is not null;
            if (isMember && view.IsUp(node) != expectsUp)
            {
                problem = expectsUp
                    ? $"ERR node {node} is down. If it will not come back, use REMOVE, or use REPLACE with a new node"
                    : $"ERR node {node} is up, so use LEAVE. REMOVE is for nodes that are permanently lost";
                return null;
            }
        }
        return nodes;
    }

    /// <summary>Parses all remaining arguments as node IDs. Returns null if an ID is invalid.</summary>
    public static List<ushort>? NodeIds(CommandBuffer arguments, int at, out string problem)
    {
        problem = "";
        var nodes = new List<ushort>();
        for (; at < arguments.Count; at++)
        {
            if (Number(arguments, at, ushort.MaxValue, out problem) is not { } number)
                return null;
            nodes.Add((ushort)number);
        }
        return nodes;
    }

    private static ChangeRequest.Replace? Replace(CommandBuffer arguments, int at, ClusterView view, out string problem)
    {
        if (Number(arguments, at, ushort.MaxValue, out problem) is not { } old || Candidates(arguments, at + 1, view, out problem) is not { } candidates)
            return null;
        if (candidates.Count == 1)
            return new ChangeRequest.Replace((ushort)old, candidates[0], IsGone: !view.IsAlive((ushort)old));
        problem = "ERR several nodes are waiting to join; choose one by its peer address: "
            + $"{string.Join(", ", candidates.Select(node => node.PeerAddress))}";
        return null;
    }

    private static ChangeRequest.Keyspaces? Keyspace(CommandBuffer arguments, int at, ClusterView view, out string problem)
    {
        if (Number(arguments, at, byte.MaxValue, out problem) is not { } id)
            return null;
        if (view.Map!.KeyspaceOf((byte)id) is not { } settings)
        {
            problem = $"ERR database {id} does not exist";
            return null;
        }
        const string expected = "expected DATABASE db [READ level] [WRITE level] [PIPELINE-ORDER order] "
            + "[SLOPPY-QUORUM on|off] [LOCAL-READS on|off]";
        HashSet<string> given = [];
        problem = "";
        for (at++; at < arguments.Count; at += 2)
        {
            string option = arguments[at].Text().ToUpperInvariant(), value = arguments[at + 1].Text();
            bool isOn = arguments[at + 1].Is("ON"u8), isSwitch = option is "SLOPPY-QUORUM" or "LOCAL-READS";
            if (option is not ("READ" or "WRITE" or "PIPELINE-ORDER") && !isSwitch)
                problem = $"ERR unexpected argument '{arguments[at].Text()}'; {expected}";
            else if (!given.Add(option))
                problem = $"ERR {option} is given twice; {expected}";
            else if (option == "PIPELINE-ORDER" && PipelineOrders.TryParse(value, out PipelineOrder order))
                settings = settings with { PipelineOrder = order };
            else if (option == "PIPELINE-ORDER")
                problem = $"ERR unknown pipeline order '{value}'; the orders are {PipelineOrders.AllNames}";
            else if (isSwitch && !isOn && !arguments[at + 1].Is("OFF"u8))
                problem = $"ERR {option} must be on or off, not '{value}'";
            else if (option == "SLOPPY-QUORUM")
                settings = settings with { Sloppy = isOn };
            else if (option == "LOCAL-READS" && isOn && FindLocalReadsObstacle(view.Map, settings) is { } obstacle)
                problem = $"ERR LOCAL-READS requires {obstacle}";
            else if (option == "LOCAL-READS")
                settings = settings with { LocalReads = isOn ? LocalReadsState.On : LocalReadsState.Off };
            else if (Levels.TryParse(value, out ConsistencyLevel level))
                settings = option == "READ" ? settings with { Read = level } : settings with { Write = level };
            else
                problem = $"ERR unknown consistency level '{value}'; the levels are {Levels.AllNames}";
            if (problem.Length > 0)
                return null;
        }
        // A node of an earlier release may drive the change, and would not refuse it.
        if (given.Contains("SLOPPY-QUORUM") && view.Map!.Level < ClusterLevel.SloppyQuorumChanges)
        {
            problem = $"ERR SLOPPY-QUORUM requires cluster level {ClusterLevel.SloppyQuorumChanges}, but the cluster "
                + $"is at level {view.Map.Level}; upgrade all nodes or raise cluster-level-max";
            return null;
        }
        return new ChangeRequest.Keyspaces([settings]);
    }

    private static string? FindLocalReadsObstacle(ClusterMap map, KeyspaceSettings database) =>
        map.Level < ClusterLevel.LocalReads
            ? $"cluster level {ClusterLevel.LocalReads}, but the cluster is at level {map.Level}; upgrade all nodes or "
                + "raise cluster-level-max"
        : map.DataCenterCount > 1 ? "a cluster in one data center; use READ LOCAL_QUORUM to avoid the other ones"
        : map.ReplicasPerPartition > 3 ? $"at most three replicas, but the cluster has {map.ReplicasPerPartition}"
        : database.Policy != KeyspacePolicy.Lww ? "the conflict policy lww; use another database for these keys"
        : null;

    private static ChangeRequest.ReplicationFactor? ParseReplicationFactor(string text, out string problem)
    {
        bool isValid = ReplicationFactor.TryParse(text, out ReplicationFactor? factor, out problem);
        problem = $"ERR {problem}";
        return isValid ? new ChangeRequest.ReplicationFactor(factor!) : null;
    }

    private static long? Number(CommandBuffer arguments, int at, long max, out string problem)
    {
        problem = $"ERR '{arguments[at].Text()}' is not a number from 0 to {max}";
        return ArgumentText.TryInteger(arguments[at], out long number) && number >= 0 && number <= max ? number : null;
    }
}
