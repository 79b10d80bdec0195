using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>
/// A cluster of processes whose membership changes. Two stable nodes are never removed or killed, and admin commands go
/// to the first of them. At most one other node is down at a time, so that every key keeps two of its three replicas.
/// </summary>
internal sealed class ChangingCluster : IDisposable
{
    private const int ReplicationFactor = 3;
    private static readonly TimeSpan MembershipTimeout = TimeSpan.FromSeconds(60);
    private readonly TemporaryDirectory _root = new();
    private readonly List<TorcNode> _all = [];
    private readonly Random _random;
    private readonly int _partitions;
    private readonly string[] _options;
    private TorcNode? _killed;
    private RespClient? _client;

    internal ChangingCluster(int count, int seed, int partitions = 64, params string[] options)
    {
        _partitions = partitions;
        _options = options;
        _random = new Random(seed);
        int[] ports = [.. Enumerable.Range(0, count).Select(static _ => FreePorts.Take(TorcCluster.PortsPerNode)).Order()];
        string firstNodes = string.Join(',', ports.Select(static port => $"127.0.0.1:{port + 1}"));
        foreach (int port in ports)
            Add(port, $"--first-nodes={firstNodes}");
        try
        {
            foreach (TorcNode node in _all)
                node.Start();
            foreach (TorcNode node in _all)
                node.WaitUntilReady();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal int Kills { get; private set; }

    internal TorcNode[] StableNodes => [_all[0], _all[1]];

    internal IEnumerable<TorcNode> Running => _all.Where(static node => node.IsRunning);

    internal long PartitionsToRebalance => Client.Call("TORC.CLUSTER", "PLAN", "REBALANCE")["partitions"]!.Integer;

    /// <summary>Starts new nodes and begins their join.</summary>
    internal void Join(int count)
    {
        for (int started = 0; started < count; started++)
            StartCandidate();
        RequestChange("JOIN");
    }

    /// <summary>Kills a random member while partitions are moving. <see cref="IsSettled"/> restarts it.</summary>
    internal void KillDuringChange()
    {
        TorcNode[] candidates = [.. Running.Except(StableNodes)];
        Wait.Until("a partition to move", () => Status("moves-begun").Integer > 0, MembershipTimeout, Describe);
        _killed = candidates[_random.Next(candidates.Length)];
        KillUntilSeenDown(_killed);
    }

    internal void KillAndRemove(TorcNode node) => RequestChange("REMOVE", $"{KillUntilSeenDown(node)}");

    /// <summary>
    /// Requests a random topology change, possibly kills a member during it, and returns a description.
    /// </summary>
    internal string StartRandomChange(int nodesMin, int nodesMax)
    {
        // A node killed during the previous change may still be starting, and two nodes must not be down at once.
        AwaitAllUp();
        List<(long Id, TorcNode Node)> members = Members();
        List<(long Id, TorcNode Node)> removable = [.. members.Where(member => !StableNodes.Contains(member.Node))];
        (long id, TorcNode node) = removable[_random.Next(removable.Count)];
        string description;
        switch (_random.Next(4))
        {
            case 0 when members.Count < nodesMax:
                description = $"join {StartCandidate().PeerPort}";
                RequestChange("JOIN");
                break;
            case 1 when members.Count > nodesMin:
                description = $"leave {id}";
                RequestChange("LEAVE", $"{id}");
                break;
            case 2 when members.Count > nodesMin:
                description = $"remove {id}, killed before";
                KillAndRemove(node);
                return description;
            case 3:
                description = $"weight of {id}";
                RequestChange("WEIGHT", $"{id}", $"{_random.Next(1, 4)}");
                break;
            default:
                TorcNode fresh = StartCandidate();
                description = $"replace {id} by {fresh.PeerPort}";
                RequestChange("REPLACE", $"{id}");
                break;
        }
        return _random.Next(2) == 0 ? description : description + KillOne(removable);
    }

    /// <summary>
    /// Whether the first node reports that no change is in progress. If so, stops the nodes that have left.
    /// </summary>
    internal bool IsSettled()
    {
        // The change may be waiting to move replicas to the killed member.
        if (_killed is { IsRunning: false })
            RestartKilled();
        if (Status("changing").Integer != 0)
            return false;
        HashSet<int> ports = [.. Status("nodes").Items.Select(static node => PortOf(node.Items[1].Text))];
        foreach (TorcNode node in _all.Where(node => node.IsRunning && !ports.Contains(node.PeerPort)).ToArray())
            node.Kill();
        return true;
    }

    internal void RestartKilled()
    {
        if (_killed is { IsRunning: false } node)
            node.Start();
        _killed = null;
    }

    internal string Describe() =>
        string.Join(' ', Client.Call("TORC.CLUSTER", "STATUS").Items.Select(static item => item.ToString()))
        + Environment.NewLine + string.Join(Environment.NewLine, Running.Select(static node => node.Process.Errors));

    /// <summary>Waits until every partition has three replicas with the same Merkle root.</summary>
    internal void AssertReplicasAgree(TimeSpan timeout) => Wait.UntilHolds(
        () =>
        {
            var roots = new Dictionary<long, List<string>>();
            foreach (TorcNode node in Running)
            {
                using RespClient client = node.Connect();
                foreach (RespValue root in client.Call("TORC.REPAIR", "ROOTS").Items)
                {
                    if (!roots.TryGetValue(root.Items[0].Integer, out List<string>? seen))
                        roots[root.Items[0].Integer] = seen = [];
                    seen.Add(root.Items[1].Text);
                }
            }
            roots.Count.ShouldBe(_partitions);
            roots.Where(static partition => partition.Value.Count != ReplicationFactor || partition.Value.Distinct().Count() != 1)
                .Select(static partition => $"partition {partition.Key}: {string.Join(' ', partition.Value)}").ShouldBeEmpty();
        },
        timeout);

    public void Dispose()
    {
        _client?.Dispose();
        foreach (TorcNode node in _all)
            node.Dispose();
        _root.Dispose();
    }

    private RespClient Client => _client ??= StableNodes[0].Connect();

    private string KillOne(List<(long Id, TorcNode Node)> removable)
    {
        Thread.Sleep(_random.Next(0, 1_000));
        (long id, TorcNode node) = removable[_random.Next(removable.Count)];
        if (!node.IsRunning)
            return "";
        node.Kill();
        Kills++;
        _killed = node;
        Thread.Sleep(_random.Next(0, 2_000));
        return $" and kill {id}";
    }

    /// <summary>Kills a node, waits until it is reported as down, and returns its ID in the cluster.</summary>
    private long KillUntilSeenDown(TorcNode node)
    {
        long id = Members().Single(member => member.Node == node).Id;
        node.Kill();
        Kills++;
        AwaitSeen(id, "down");
        return id;
    }

    private TorcNode StartCandidate()
    {
        TorcNode node = Add(FreePorts.Take(TorcCluster.PortsPerNode),
            $"--seeds=127.0.0.1:{_all[0].PeerPort},127.0.0.1:{_all[1].PeerPort}");
        node.Start();
        Wait.Until($"127.0.0.1:{node.PeerPort} to ask to join",
            () => Status("candidates").Items.Any(candidate => PortOf(candidate.Text) == node.PeerPort),
            MembershipTimeout, () => node.Process.Errors);
        return node;
    }

    private TorcNode Add(int port, string bootstrapOption)
    {
        string directory = _root.Sub(string.Create(CultureInfo.InvariantCulture, $"node-{_all.Count}"));
        string partitions = string.Create(CultureInfo.InvariantCulture, $"--partitions={_partitions}");
        // The test's clients check that reads are never stale, which only strict quorums guarantee.
        var node = new TorcNode(
            _all.Count, port, directory,
            [bootstrapOption, "--segment-bytes=4mb", "--sloppy-quorum=off", partitions, .. _options]);
        _all.Add(node);
        return node;
    }

    private List<(long Id, TorcNode Node)> Members() =>
        [.. Status("nodes").Items.Select(member =>
            (member.Items[0].Integer, _all.Single(node => node.PeerPort == PortOf(member.Items[1].Text))))];

    private void AwaitSeen(long id, string state) => Wait.Until(
        $"node {id} to be seen {state}",
        () => Status("nodes").Items.Any(listed => listed.Items[0].Integer == id && listed.Items[3].Text == state),
        MembershipTimeout);

    /// <summary>Waits until both stable nodes, which serve the clients, see all members as up.</summary>
    private void AwaitAllUp()
    {
        foreach (TorcNode node in StableNodes)
        {
            using RespClient client = node.Connect();
            Wait.Until(
                $"all members to be seen up by node {node.Id}",
                () => client.Call("TORC.CLUSTER", "STATUS")["nodes"]!.Items
                    .All(static listed => listed.Items[3].Text == "up"),
                MembershipTimeout);
        }
    }

    private RespValue Status(string name) => Client.Call("TORC.CLUSTER", "STATUS")[name]!;

    /// <summary>Requests a topology change, and waits until the cluster has agreed on it.</summary>
    internal void RequestChange(params string[] change)
    {
        RespValue plan = Client.Call(["TORC.CLUSTER", .. change]);
        RespClient.IsError(plan).ShouldBeFalse($"TORC.CLUSTER {string.Join(' ', change)}: {RespClient.TextOf(plan)}");
        string state = "deciding", text = "";
        Wait.Until($"the decision on {string.Join(' ', change)}", () =>
        {
            RespValue outcome = Client.Call("TORC.CLUSTER", "REQUEST", $"{plan["request"]!.Integer}");
            RespClient.IsError(outcome).ShouldBeFalse(RespClient.TextOf(outcome));
            (state, text) = (outcome.Items[0].Text, outcome.Items[1].Text);
            return state != "deciding";
        });
        state.ShouldBe("decided", text);
    }

    private static int PortOf(string address) =>
        int.Parse(address[(address.LastIndexOf(':') + 1)..], CultureInfo.InvariantCulture);
}
