using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Runtime;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Restore;

/// <summary>The cluster that is restored into, through one of its nodes. A refusal is a <see cref="RefusedException"/>, a node that is gone an <see cref="IOException"/>.</summary>
internal sealed class RestoreTarget : IDisposable
{
    /// <summary>More than a node lets a replica take for a root.</summary>
    private const int ReplyLimitMs = ((6 * 60) + 1) * 60_000;

    private const int AttemptsMax = 30, PauseMs = 1_000;

    private static readonly string[] Passing =
        ["TIMEOUT", "UNAVAILABLE", "LOADING", "TRYAGAIN", "BUSY", "CLUSTERDOWN", "THROTTLED"];

    private readonly RespValue _facts;
    private readonly long _askedMicros;
    private bool _writesToAll;

    internal RestoreTarget(string address, NodeAccess access)
    {
        (Address, User, Node) = (address, access.User.Length == 0 ? "default" : access.User, NodeConnection.Open(address, access));
        try
        {
            Node.WaitAtLeast(ReplyLimitMs);
            (_facts, _askedMicros) = (Node.Call("TORC.RESTORE", "TARGET"), HostClock.MonotonicMicros);
            if (Figure("on-cluster-port") != 0)
                throw new RestoreException(
                    $"{address} is the port for cluster clients, which serves one database and only some of the slots. "
                        + "Use --node with the node's Redis port or its HTTP port");
            if (Figure("level") < ClusterLevel.Collections)
                throw new RestoreException(
                    $"a restore requires cluster level {ClusterLevel.Collections}, but the cluster at {address} is at "
                        + $"level {Figure("level")}. Finish upgrading it first");
        }
        catch (Exception error)
        {
            Dispose();
            if (error is RefusedException refused)
                throw new RestoreException($"the node at {address} refuses the restore: {refused.Words}");
            throw;
        }
    }

    internal string Address { get; }

    internal string User { get; }

    internal NodeConnection Node { get; }

    internal int Nodes => Figure("nodes");

    internal int Partitions => Figure("partitions");

    internal int Copies => Figure("copies");

    /// <summary>That key and value of a TORC.LOAD may have together.</summary>
    internal int ArgumentBytes => Figure("argument-bytes");

    internal int Level => Figure("level");

    /// <summary>The change feeds as of the start. Earlier releases do not report any.</summary>
    internal IEnumerable<(string Name, long Database)> Feeds =>
        (_facts["feeds"]?.Items ?? []).Chunk(2).Select(static pair => (pair[0].Text, pair[1].Integer));

    internal ValueLimits Limits => field ??= ValueLimits.Of(_facts);

    /// <summary>By the node's clock, which decides what has expired.</summary>
    internal long NowMs => _facts["time"]!.Integer + ((HostClock.MonotonicMicros - _askedMicros) / Instant.MicrosPerMs);

    /// <summary>As TORC.CLUSTER KEYSPACE takes them.</summary>
    internal string LevelsOf(int keyspace) => _facts["levels"]!.Items[keyspace].Text;

    internal string PolicyOf(int keyspace) => _facts["policies"]!.Items[keyspace].Text;

    /// <summary>Those of some commands that this user may not run on all keys.</summary>
    internal string[] Denied(IEnumerable<string> commands) => [.. Node.Call(["TORC.RESTORE", "TARGET", .. commands])["denied"]!.Items.Select(static command => command.Text)];

    /// <summary>Waits a while for every partition to have a majority of its replicas up.</summary>
    internal void RequireQuorums(CancellationToken cancelled)
    {
        for (int attempt = 1; Node.Call("TORC.RESTORE", "TARGET")["partitions-down"]!.Integer is > 0 and long down; attempt++)
        {
            if (attempt == AttemptsMax)
                throw new RestoreException(
                    $"too many nodes are down: {Screen.Count(down)} of {RestoreText.Of(Partitions, "partition")} "
                        + "cannot be written. Nothing was changed. Restart the nodes first");
            cancelled.WaitHandle.WaitOne(PauseMs);
            cancelled.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A policy change needs every node, which a restore has to know before it deletes anything.</summary>
    internal void RequireAllNodes()
    {
        if (Figure("level") < ClusterLevel.KeyspaceFences)
            return;
        if (Node.Call("TORC.RESTORE", "TARGET")["nodes-down"]!.Integer is > 0 and long down)
        {
            throw new RestoreException("the restore changes a conflict policy, which needs every node, but the cluster "
                + $"has {RestoreText.Of(down, "node")} down. Nothing was changed. Start or remove the missing nodes first");
        }
    }

    /// <summary>Writes wait for every replica, so that none falls behind, until one of them does not answer.</summary>
    internal void BeginWrites()
    {
        Node.Call("TORC.CONSISTENCY", "WRITE", "ALL");
        _writesToAll = true;
    }

    internal RespValue Call(CancellationToken cancelled, params string[] words) => Call([.. words.Select(Encoding.UTF8.GetBytes)], cancelled);

    /// <summary>A command that may run twice.</summary>
    internal RespValue Call(byte[][] words, CancellationToken cancelled)
    {
        using var command = new ByteWriter();
        command.ArrayHeader(words.Length);
        foreach (byte[] word in words)
            command.Bulk(word);
        for (int attempt = 1; ; attempt++)
        {
            Node.Socket.Send(command.Written);
            RespValue reply = Node.Socket.Read();
            if (!reply.IsError)
                return reply;
            PrepareRetry(reply.Text, attempt, cancelled);
        }
    }

    /// <summary>Runs commands that may run twice. Only the errors that cannot pass are returned.</summary>
    internal RespValue[] Call(CommandBatch batch, CancellationToken cancelled)
    {
        for (int attempt = 1; ; attempt++)
        {
            cancelled.ThrowIfCancellationRequested();
            Node.Socket.Send(batch.Bytes);
            RespValue[] replies = [.. Enumerable.Range(0, batch.Count).Select(_ => Node.Socket.Read())];
            if (Array.Find(replies, static reply => reply.IsError) is not { } error || !MayPass(error.Text))
                return replies;
            PrepareRetry(error.Text, attempt, cancelled);
        }
    }

    internal static bool MayPass(string error) => Passing.Contains(error.Split(' ')[0]);

    /// <summary>Waits for the cluster to get over an error, or throws it. No reply may be outstanding.</summary>
    internal void PrepareRetry(string error, int attempt, CancellationToken cancelled)
    {
        if (!MayPass(error) || attempt >= AttemptsMax)
            throw new RefusedException(error);
        if (_writesToAll)
            Node.Call("TORC.CONSISTENCY", "WRITE", "QUORUM");
        else
            cancelled.WaitHandle.WaitOne(PauseMs);
        _writesToAll = false;
        cancelled.ThrowIfCancellationRequested();
    }

    public void Dispose() => Node.Dispose();

    private int Figure(string name) => (int)_facts[name]!.Integer;
}
