using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// The modules that Torc reports. Torc loads no modules, but lists those whose commands are built in, because clients
/// check for a module before they use its commands.
/// </summary>
internal static class Modules
{
    /// <summary>Module version 8.2.0, whose commands and replies Torc implements.</summary>
    private const int Version = 80200;

    private static readonly (string Name, string Category)[] All = [("ReJSON", "json"), ("search", "search"), ("timeseries", "timeseries")];

    /// <summary>Returns the ACL category of a module's commands, or null for an unknown module.</summary>
    public static string? CategoryOf(string name) => Array.Find(All, module => module.Name == name).Category;

    /// <summary>Writes the lines of INFO modules.</summary>
    public static void WriteInfo(StringBuilder text)
    {
        const string Rest = "api=1,filters=0,usedby=[],using=[],options=[]";
        foreach ((string name, _) in All)
            InfoSections.Line(text, "module", $"name={name},ver={Version},{Rest}");
    }

    /// <summary>Writes the module list for MODULE LIST and HELLO.</summary>
    public static void Write(ByteWriter reply, RespProtocol protocol)
    {
        reply.ArrayHeader(All.Length);
        foreach ((string name, _) in All)
        {
            reply.MapHeader(4, protocol);
            reply.Bulk("name"u8);
            reply.Bulk(name);
            reply.Bulk("ver"u8);
            reply.Integer(Version);
            reply.Bulk("path"u8);
            reply.Bulk(""u8);
            reply.Bulk("args"u8);
            reply.ArrayHeader(0);
        }
    }
}
