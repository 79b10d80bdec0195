using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Cli.Shell;

/// <summary>What a shell for people wants to know of its server, learned on a connection beside while the first line is typed.</summary>
/// <param name="Docs">Its commands.</param>
/// <param name="Others">Where clients reach the other nodes of its cluster.</param>
internal sealed record ServerInfo(CommandDocs Docs, IReadOnlyList<HostAndPort> Others)
{
    internal static ServerInfo None { get; } = new(CommandDocs.Empty, []);

    internal static ServerInfo Learn(HostAndPort at, SessionState memory)
    {
        try
        {
            using var link = new ServerLink(at, memory, static _ => { });
            RespValue docs = Ask(link, "COMMAND", "DOCS");
            return new ServerInfo(docs.IsError ? CommandDocs.ReadNames(Ask(link, "COMMAND")) : CommandDocs.Read(docs), [.. NodesOf(link).Where(node => node != at).Distinct()]);
        }
        catch (IOException)
        {
            return None;
        }
    }

    /// <summary>A node of Torc tells where clients reach each; one of an older version, and Redis, where clients of a cluster do.</summary>
    private static IEnumerable<HostAndPort> NodesOf(ServerLink link)
    {
        HostAndPort[] nodes = [.. NodePorts.MembersIn(Ask(link, "TORC.CLUSTER", "STATUS"))];
        if (nodes.Length > 0)
            return nodes;
        RespValue slots = Ask(link, "CLUSTER", "SLOTS");
        return slots.IsError ? [] : slots.Items.SelectMany(static range => range.Items.Skip(2)).Where(static node => node.Items.Count > 1 && node.Items[0].Text.Length > 0)
            .Select(static node => new HostAndPort(node.Items[0].Text, (int)node.Items[1].Integer));
    }

    private static RespValue Ask(ServerLink link, params string[] words)
    {
        using var command = new CommandBuffer();
        foreach (string word in words)
            command.Add(System.Text.Encoding.UTF8.GetBytes(word));
        return link.Call(command, static _ => { });
    }
}
