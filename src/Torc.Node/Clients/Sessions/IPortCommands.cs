using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>Replaces the node's command table for a connection to a port that offers only a few commands.</summary>
internal interface IPortCommands
{
    /// <summary>Returns this port's version of a command, or null if the port does not offer it.</summary>
    CommandSpec? Resolve(CommandSpec command);
}
