using System.Text;
using Torc.Node.Clients.PubSub;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>Formats a connection as the single line that CLIENT LIST and ACL LOG show.</summary>
internal static class ClientLine
{
    public static string Of(Session session) => session.Host.Describe(session.Id) is { } client
        ? Of(client, client.ArgumentBytes, client.QueryBytes, session.Node.Options.Dialect)
        : "";

    public static string Of(ClientDescription client, long argumentBytes, long queryBytes, Dialect dialect)
    {
        string capabilities = $" capa={client.Capabilities}";
        var text = new StringBuilder();
        text.Append($"id={client.Id} addr={client.Address} laddr={client.LocalAddress} fd={client.Descriptor} "
            + $"name={client.Name} age={client.AgeSeconds} idle={client.IdleSeconds} ");
        text.Append($"flags={FlagsOf(client)}{(dialect.ListsCapabilitiesAfterFlags ? capabilities : "")} ");
        text.Append($"db={client.Keyspace} sub={client.Channels} psub={client.Patterns} ");
        text.Append($"ssub={client.ShardChannels} multi={client.QueuedCommands} watch={client.WatchedKeyCount} ");
        text.Append($"qbuf={queryBytes} qbuf-free={client.QueryFreeBytes} ");
        text.Append($"argv-mem={argumentBytes} multi-mem=0 rbs={client.ReplyBufferBytes} rbp={client.ReplyBytesMax} "
            + $"obl={client.ReplyBytes} oll={(client.OutputBytes > 0 ? 1 : 0)} ");
        text.Append($"omem={client.OutputBytes} tot-mem={client.MemoryBytes + client.OutputBytes} "
            + $"events={(client.OutputBytes > 0 ? "rw" : "r")} ");
        text.Append($"cmd={client.LastCommand} user={client.User} redir={client.Tracking?.Redirect ?? -1} "
            + $"resp={client.Protocol} lib-name={client.LibraryName} lib-ver={client.LibraryVersion}");
        text.Append($" tot-net-in={client.TotalInputBytes} tot-net-out={client.TotalOutputBytes}");
        text.Append($" tot-cmds={client.TotalCommands}{(dialect.ListsCapabilitiesAfterFlags ? "" : capabilities)}");
        return text.ToString();
    }

    /// <summary>Returns the letters of the "flags" field, as Redis defines them for CLIENT LIST.</summary>
    public static string FlagsOf(ClientDescription client)
    {
        string flags = (client.IsMonitor ? "O" : "") + (client.IsSubscriber ? "P" : "")
            + (client.QueuedCommands >= 0 ? "x" : "") + (client.IsBlocked ? "b" : "") + FlagsOf(client.Tracking)
            + (client.Address.StartsWith('/') ? "U" : "") + (client.IsReadOnly ? "r" : "")
            + (client.NoEvict ? "e" : "") + (client.NoTouch ? "T" : "");
        return flags.Length == 0 ? "N" : flags;
    }

    private static string FlagsOf(Tracking? tracking) =>
        tracking is null ? "" : "t" + (tracking.IsRedirectBroken ? "R" : "") + (tracking.IsBroadcast ? "B" : "");
}
