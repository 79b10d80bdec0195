using System.Text;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>Validates the text of an ACL file without a running node.</summary>
public static class AclFileCheck
{
    /// <summary>
    /// Returns the error that a node would report for the text, or null if the text is valid. The error never includes
    /// a password.
    /// </summary>
    public static string? FindProblem(string text, string name, CommandTable commands)
    {
        byte[] file = Encoding.UTF8.GetBytes(text);
        return RuleText.Read(file, name, commands, allChannelsByDefault: false, out string why) is null ? why : null;
    }
}
