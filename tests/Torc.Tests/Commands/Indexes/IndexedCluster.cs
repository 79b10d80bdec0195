using System.Text.RegularExpressions;
using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Indexes;

/// <summary>
/// An in-process test cluster that supports commands that modify the cluster map, such as FT.CREATE, and waits for
/// their replies. Its sample documents are hashes <c>d:N</c> with a numeric field <c>n</c> and a tag field <c>t</c>.
/// </summary>
internal sealed class IndexedCluster
{
    public const string Create = "FT.CREATE i PREFIX 1 d: SCHEMA t TAG n NUMERIC SORTABLE";

    private static readonly CommandTable Commands = CommandFamilies.CreateTable();

    private readonly TestHost _host = new();
    private int _submittedCount;

    public IndexedCluster(
        int nodes, int partitions = 8, int shards = 2, StorageOptions? storage = null, NodeOptions? options = null,
        int dataCenters = 1, byte levelMax = ClusterLevel.Newest, PipelineOrder order = PipelineOrder.Bulk) =>
        Loop = new LoopCluster(
            nodes, partitions, shards, Commands, _host, dataCenters,
            options: options, levelMax: levelMax, storage: storage, order: order);

    public LoopCluster Loop { get; }

    public LoopNode this[int node] => Loop[node];

    /// <summary>Splits a command at spaces, sends it, and advances time until the reply arrives.</summary>
    public string Ask(int node, string command) => Call(node, command.Split(' '));

    public string Call(int node, params string[] command) => Await(node, this[node].Call(command));

    /// <summary>
    /// Waits for the replies to the commands already sent, and returns them appended to <paramref name="reply"/>. While
    /// waiting, submits their cluster map changes to the control plane.
    /// </summary>
    public string Await(int node, string reply = "")
    {
        for (int waited = 0; !this[node].IsIdle; waited += 20)
        {
            waited.ShouldBeLessThan(30_000);
            SubmitClusterRequests(node);
            Loop.Elapse(20);
        }
        return reply + this[node].TakeOutput();
    }

    public void SubmitClusterRequests(int node)
    {
        while (_submittedCount < _host.RequestedChanges.Count)
        {
            var request = new ClusterRequest(_submittedCount + 1, _host.RequestedChanges[_submittedCount++]);
            this[node].ControlTurn((control, outbox) => control.Submit(request, Loop.Now, outbox));
        }
    }

    /// <summary>Writes documents numbered from 0, each tagged <c>even</c> or <c>odd</c>.</summary>
    public void Fill(int count, int node = 0)
    {
        foreach (int[] batch in Enumerable.Range(0, count).Chunk(500))
            Await(node, this[node].CallPipelined(
                [.. batch.Select(static n => $"HSET d:{n} n {n} t {(n % 2 == 0 ? "even" : "odd")}")]))
                .ShouldNotContain("-");
    }

    /// <summary>Returns the number of documents that match a query, or the error reply.</summary>
    public string Count(int node, string query = "*", string index = "i") =>
        Call(node, "FT.SEARCH", index, query, "LIMIT", "0", "0") is var reply
        && reply.StartsWith("*1 :", StringComparison.Ordinal) ? reply[4..] : reply;

    /// <summary>Returns the keys that match a query, sorted by the field <c>n</c>.</summary>
    public string Keys(int node, string query = "*") => string.Join(
        ' ',
        Regex.Matches(Call(node, "FT.SEARCH", "i", query, "NOCONTENT", "SORTBY", "n", "LIMIT", "0", "100"),
        @"d:\w+|^-.*"));

    /// <summary>Returns the value that follows a field name in a reply.</summary>
    public static string Field(string reply, string name) =>
        Regex.Match(reply, $@"\b{name} (?:\$\d+ |[:,+])(\S+)").Groups[1].Value;

    public void Configure(int node, Func<IndexOptions, IndexOptions> change) =>
        this[node].Node.Configure(
            this[node].Node.Options with
            {
                Families = this[node].Node.Options.Commands with { Search = change(this[node].Node.Options.Search) },
            },
            RespLimits.Default);

    /// <summary>
    /// Makes the last replica of partition 0 stale, and returns its node. The commands run on the first replica, their
    /// messages to the last are dropped, and no hints are stored.
    /// </summary>
    public int MakeStaleReplica(params string[] commands)
    {
        ReadOnlySpan<ushort> replicas = this[0].Node.View.Map!.ReplicasOf(0);
        (int first, int last) = (replicas[0], replicas[^1]);
        Loop.Cut(first, last);
        foreach (string command in commands)
            Ask(first, command).ShouldNotStartWith("-");
        Loop.DropFrames(first, last);
        Loop.Heal(first, last);
        return last;
    }
}
