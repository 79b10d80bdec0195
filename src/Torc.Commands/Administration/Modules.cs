using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// The modules that Torc reports. Torc loads no modules, but lists those whose commands are built in, because clients
/// check for a module before they use its commands.
/// </summary>
internal static class Modules
{
    /// <summary>A module, with the prefixes of its commands' names.</summary>
    private sealed record Module(string Name, int Version, params string[] Prefixes);

    private static readonly Module[] OfRedis8 =
    [
        new("ReJSON", 80800, "json."), new("search", 80800, "ft."), new("timeseries", 80800, "ts."),
        new("bf", 80800, "bf.", "cf.", "cms.", "tdigest.", "topk."), new("vectorset", 1, "v"),
    ];

    /// <summary>The list of the Torc releases that report Redis 7.2.</summary>
    private static readonly Module[] OfRedis7 = [new("ReJSON", 80200), new("search", 80200), new("timeseries", 80200)];

    /// <summary>Whether a command belongs to the module with this name.</summary>
    public static bool Contains(string name, string command) => OfRedis8.Any(module =>
        module.Name == name && module.Prefixes.Any(prefix => command.StartsWith(prefix, StringComparison.Ordinal)));

    /// <summary>Writes the lines of INFO modules.</summary>
    public static void WriteInfo(Session session, StringBuilder text)
    {
        const string Rest = "api=1,filters=0,usedby=[],using=[],options=[]";
        foreach (Module module in ReportedTo(session))
            InfoSections.Line(text, "module", $"name={module.Name},ver={module.Version},{Rest}");
    }

    /// <summary>Writes the module list for MODULE LIST and HELLO.</summary>
    public static void Write(Session session, ByteWriter reply, RespProtocol protocol)
    {
        Module[] modules = ReportedTo(session);
        reply.ArrayHeader(modules.Length);
        foreach (Module module in modules)
        {
            reply.MapHeader(4, protocol);
            reply.Bulk("name"u8);
            reply.Bulk(module.Name);
            reply.Bulk("ver"u8);
            reply.Integer(module.Version);
            reply.Bulk("path"u8);
            reply.Bulk(""u8);
            reply.Bulk("args"u8);
            reply.ArrayHeader(0);
        }
    }

    private static Module[] ReportedTo(Session session) =>
        RedisVersion.Of(session.Node) == RedisRelease.Redis7 ? OfRedis7 : OfRedis8;
}
