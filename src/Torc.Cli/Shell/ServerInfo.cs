using Torc.Cli.Client;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>
/// The server details that the interactive shell needs for completion and failover. They are fetched on a separate
/// connection while the user types the first line.
/// </summary>
/// <param name="Docs">The server's command documentation.</param>
/// <param name="OtherNodes">The client addresses of the other nodes in the cluster.</param>
internal sealed record ServerInfo(CommandDocs Docs, IReadOnlyList<HostAndPort> OtherNodes)
{
    internal static ServerInfo None { get; } = new(CommandDocs.Empty, []);

    internal static ServerInfo Fetch(HostAndPort address, SessionState session)
    {
        try
        {
            using var link = new ServerLink(address, session, static _ => { });
            RespValue docs = Call(link, "COMMAND", "DOCS");
            return new ServerInfo(docs.IsError ? CommandDocs.ReadNames(Call(link, "COMMAND")) : CommandDocs.Read(docs),
                [.. NodesOf(link).Where(node => node != address).Distinct()]);
        }
        catch (IOException)
        {
            return None;
        }
    }

    /// <summary>
    /// Returns the nodes' client addresses from TORC.CLUSTER STATUS. For Redis and older Torc versions, falls back to
    /// CLUSTER SLOTS, which lists the cluster-mode addresses.
    /// </summary>
    private static IEnumerable<HostAndPort> NodesOf(ServerLink link)
    {
        HostAndPort[] nodes = [.. NodePorts.MembersIn(Call(link, "TORC.CLUSTER", "STATUS"))];
        if (nodes.Length > 0)
            return nodes;
        RespValue slots = Call(link, "CLUSTER", "SLOTS");
        return slots.IsError ? [] : slots.Items.SelectMany(static range => range.Items.Skip(2))
            .Where(static node => node.Items.Count > 1 && node.Items[0].Text.Length > 0)
            .Select(static node => new HostAndPort(node.Items[0].Text, (int)node.Items[1].Integer));
    }

    private static RespValue Call(ServerLink link, params string[] words)
    {
        using var command = new CommandBuffer();
        foreach (string word in words)
            command.Add(System.Text.Encoding.UTF8.GetBytes(word));
        return link.Call(command, static _ => { });
    }
}
