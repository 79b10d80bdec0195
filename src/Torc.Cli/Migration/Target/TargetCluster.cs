using Torc.Cli.Client;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Target;

/// <summary>The Torc cluster of an import or export: its limits, and the nodes that can be used.</summary>
internal sealed class TargetCluster
{
    /// <summary>Loading or reading a value of a gigabyte takes longer than the default timeout.</summary>
    private const int ReplyLimitMs = 60_000;

    private readonly NodeAccess _access;
    private readonly RespValue _info;
    private readonly long _answeredMicros;

    internal TargetCluster(string address, NodeAccess access)
    {
        _access = access;
        using NodeConnection node = NodeConnection.Open(address, access);
        try
        {
            _info = node.Call("TORC.RESTORE", "TARGET");
            _answeredMicros = HostClock.MonotonicMicros;
        }
        catch (RefusedException error)
        {
            throw new MigrationException(error.Reason.StartsWith("unknown command", StringComparison.Ordinal)
                ? $"the server at {address} is not Torc. Use --node with the address of a Torc node"
                : $"the node at {address} says: {error.Reason}");
        }
        if (IntegerField("on-cluster-port") != 0)
            throw new MigrationException($"{address} is the port for cluster clients. Use the node's Redis port");
        if (Level < ClusterLevel.Redis8 || _info["addresses"] is not { } members)
            throw new MigrationException($"this needs cluster level {ClusterLevel.Redis8}. Upgrade all nodes first");
        Addresses = [.. AddressesOf(members).Where(static member => member.Port > 0).Prepend(node.Address).Distinct()];
        ArgumentBytesMax = IntegerField("argument-bytes");
        Limits = ValueLimits.Of(_info);
    }

    internal long Id => _info["cluster"]!.Integer;

    internal int Level => IntegerField("level");

    /// <summary>
    /// The address that the user specified, followed by the members' addresses when this object was created.
    /// </summary>
    internal HostAndPort[] Addresses { get; }

    /// <summary>The cluster's time, so that a wrong clock on this machine ends no TTL early.</summary>
    internal long NowMs => _info["time"]!.Integer + ((HostClock.MonotonicMicros - _answeredMicros) / 1_000);

    internal int ArgumentBytesMax { get; }

    internal ValueLimits Limits { get; }

    /// <summary>Connects to the node that the user named, or after failures to each member in turn.</summary>
    internal SocketChannel Connect(int failures)
    {
        NodeConnection node = Open(Addresses[failures % Addresses.Length], _access.TimeoutMs);
        try
        {
            node.Call("TORC.CONSISTENCY", "READ", "QUORUM", "WRITE", "QUORUM");
            node.RaiseReplyTimeout(ReplyLimitMs);
            return new SocketChannel(node.Socket);
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Connects to one member and verifies its cluster ID, because from this machine an advertised address may lead to
    /// another cluster.
    /// </summary>
    internal NodeConnection Open(HostAndPort address, int timeoutMs)
    {
        NodeConnection node = NodeConnection.OpenRedisPort(address, _access with { TimeoutMs = timeoutMs });
        try
        {
            return node.Call("TORC.RESTORE", "TARGET")["cluster"]?.Integer == Id
                ? node
                : throw new IOException($"the node at {address} belongs to another cluster");
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    /// <summary>Fetches the addresses of the current members.</summary>
    internal HostAndPort[] ReadMembers() => [.. AddressesOf(Describe([])["addresses"]!)];

    /// <summary>Throws unless the user may run these commands on all keys.</summary>
    internal void RequirePermissions(IEnumerable<string> commands)
    {
        if (Describe([.. commands.Distinct()])["denied"]!.Items is not { Count: > 0 } denied)
            return;
        throw new MigrationException($"user {(_access.User.Length > 0 ? _access.User : "default")} may not run these "
            + $"commands on all keys: {string.Join(", ", denied.Select(static command => command.Text))}. Use --user "
            + "with a user who may. To create one, add the line 'user importer on >PASSWORD ~* &* +@all' to the "
            + "aclfile, and run ACL LOAD");
    }

    private static IEnumerable<HostAndPort> AddressesOf(RespValue members) =>
        members.Items.Chunk(2).Select(static pair => new HostAndPort(pair[0].Text, (int)pair[1].Integer));

    private RespValue Describe(string[] commands)
    {
        using var cluster = new FailoverChannel(this);
        return cluster.CallOrThrow(0, ["TORC.RESTORE", "TARGET", .. commands]);
    }

    private int IntegerField(string name) => (int)_info[name]!.Integer;
}
