using Torc.Cli.Client;
using Torc.Cli.Restore;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Feeds;

/// <summary>Runs the commands of a change feed reader, which are all safe to retry.</summary>
internal interface IFeedConnection
{
    /// <exception cref="RefusedException">The reply is an error that a retry would not cure.</exception>
    RespValue Call(long database, params string[] command);
}

/// <summary>
/// A connection that tries the members of the cluster in turn until one answers, or until the command is interrupted.
/// A user who may not list the members stays with the first address.
/// </summary>
internal sealed class FeedConnection : IFeedConnection, IDisposable
{
    private const int PauseStepMs = 100, PauseMsMax = 2_000, MembersAgeMsMax = 60_000;

    /// <summary>A reply above the limits would look like a failed connection, and be requested forever.</summary>
    private static readonly RespReplyLimits Limits =
        new() { ReplyBytesMax = long.MaxValue / 2, ValuesMax = int.MaxValue / 4 };

    private readonly NodeAccess _access;
    private readonly CancellationToken _interrupted;
    private readonly string? _clusterId;
    private HostAndPort[] _addresses;
    private NodeConnection? _node;
    private long _database, _membersDueMs, _attempts;

    internal FeedConnection(string address, NodeAccess access, CancellationToken interrupted)
    {
        _access = access.TimeoutMs == 0 ? access : access with { TimeoutMs = access.TimeoutMs + FeedFollower.BlockMs };
        _interrupted = interrupted;
        using var first = NodeConnection.Open(address, access);
        _addresses = [first.Address];
        _clusterId = ClusterIdOf(first);
    }

    public RespValue Call(long database, params string[] command)
    {
        for (long failures = 0; ; failures++)
        {
            _interrupted.ThrowIfCancellationRequested();
            try
            {
                NodeConnection node = Prepare(database);
                RespValue reply = node.Call(command);
                if (failures > 0)
                    Console.Error.WriteLine($"torc: continuing at {node.Address}.");
                return reply;
            }
            catch (Exception error) when (error is IOException || IsTemporary(error))
            {
                if (failures == 0)
                    Console.Error.WriteLine($"torc: {error.Message.TrimEnd('.')}. Retrying until a node answers.");
                Dispose();
                _interrupted.WaitHandle.WaitOne((int)Math.Min(failures * PauseStepMs, PauseMsMax));
            }
        }
    }

    public void Dispose()
    {
        _node?.Dispose();
        _node = null;
        _database = 0;
    }

    private static bool IsTemporary(Exception error) =>
        error is RefusedException && RestoreTarget.IsTransient(error.Message);

    private static string? ClusterIdOf(NodeConnection node) =>
        TryCall(node, "INFO", "replication") is { } info ? new InfoFields(info.Text)["master_replid"] : null;

    private static RespValue? TryCall(NodeConnection node, params string[] command)
    {
        try
        {
            return node.Call(command);
        }
        catch (RefusedException error) when (!IsTemporary(error))
        {
            return null;
        }
    }

    private NodeConnection Prepare(long database)
    {
        if (_node is null)
        {
            _node = NodeConnection.OpenRedisPort(_addresses[_attempts++ % _addresses.Length], _access, Limits);
            // From this machine, an advertised address may lead to a different cluster.
            if (_node.Address != _addresses[0] && ClusterIdOf(_node) != _clusterId)
                throw new IOException($"the node at {_node.Address} belongs to another cluster");
        }
        if (_clusterId is not null && Environment.TickCount64 >= _membersDueMs)
        {
            if (TryCall(_node, "TORC.CLUSTER", "STATUS") is { } status)
                _addresses = [.. NodePorts.MembersIn(status).Prepend(_addresses[0]).Distinct()];
            _membersDueMs = Environment.TickCount64 + MembersAgeMsMax;
        }
        if (database != _database)
            _node.Call("SELECT", $"{database}");
        _database = database;
        return _node;
    }
}
