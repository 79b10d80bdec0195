using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Restore;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Cli.Migration.Target;

/// <summary>The Torc cluster of an import or export: its limits, and the nodes that can be used.</summary>
internal sealed class TargetCluster
{
    /// <summary>Loading or reading a value of a gigabyte takes longer than the default timeout.</summary>
    private const int ReplyLimitMs = 60_000;

    private readonly NodeAccess _access;
    private readonly RespValue _facts;
    private readonly HostAndPort[] _addresses;

    internal TargetCluster(string address, NodeAccess access)
    {
        _access = access;
        using NodeConnection node = NodeConnection.Open(address, access);
        try
        {
            _facts = node.Call("TORC.RESTORE", "TARGET");
        }
        catch (RefusedException error)
        {
            throw new MigrationException(error.Words.StartsWith("unknown command", StringComparison.Ordinal)
                ? $"the server at {address} is not Torc. Use --node with the address of a Torc node"
                : $"the node at {address} says: {error.Words}");
        }
        if (Figure("on-cluster-port") != 0)
            throw new MigrationException($"{address} is the port for cluster clients. Use the node's Redis port");
        if (Figure("level") < ClusterLevel.Redis8 || _facts["addresses"] is not { } members)
            throw new MigrationException($"this needs cluster level {ClusterLevel.Redis8}. Upgrade all nodes first");
        _addresses = [.. members.Items.Chunk(2).Select(static one => new HostAndPort(one[0].Text, (int)one[1].Integer))
            .Where(static member => member.Port > 0).Prepend(node.Address).Distinct()];
        ArgumentBytes = Figure("argument-bytes");
        Limits = new ValueLimits(Figure("record-bytes"), Figure("parted-bytes"), Figure("command-bytes"));
    }

    internal long Id => _facts["cluster"]!.Integer;

    internal int ArgumentBytes { get; }

    internal ValueLimits Limits { get; }

    /// <summary>Connects to the node that the user named, or after failures to each member in turn.</summary>
    internal SocketChannel Connect(int failures)
    {
        NodeConnection node = NodeConnection.OpenExactly(_addresses[failures % _addresses.Length], _access);
        try
        {
            // From this machine, the address that a member advertises may lead somewhere else.
            if (node.Call("TORC.RESTORE", "TARGET")["cluster"]?.Integer != Id)
                throw new IOException($"the node at {node.Address} belongs to another cluster");
            node.Call("TORC.CONSISTENCY", "READ", "QUORUM", "WRITE", "QUORUM");
            node.WaitAtLeast(ReplyLimitMs);
            return new SocketChannel(node.Socket);
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    private int Figure(string name) => (int)_facts[name]!.Integer;
}
