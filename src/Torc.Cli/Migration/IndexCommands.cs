using System.Text;

namespace Torc.Cli.Migration;

/// <summary>
/// Translates the internal names under which Redis's search module replicates its commands. For example, FT.CREATE
/// arrives as FT._CREATEIFNX, and builds with the cluster coordinator add an underscore in front.
/// </summary>
internal static class IndexCommands
{
    internal static bool IsSearchCommand(string name) => name is ['f', 't', '.', ..] or ['_', 'f', 't', '.', ..];

    /// <summary>Returns the command as a client would send it.</summary>
    internal static byte[][] ToPublic(string name, byte[][] arguments)
    {
        string publicName = name.TrimStart('_') switch
        {
            "ft._createifnx" => "ft.create",
            "ft._alterifnx" => "ft.alter",
            "ft._dropifx" => "ft.drop",
            "ft._dropindexifx" => "ft.dropindex",
            "ft._aliasaddifnx" => "ft.aliasadd",
            "ft._aliasdelifx" => "ft.aliasdel",
            var other => other,
        };
        // The source replicates the deletion of each document separately.
        if (publicName is "ft.drop" or "ft.dropindex" && arguments is [_, var index, var option]
            && Ascii.EqualsIgnoreCase(option, "_FORCEKEEPDOCS"u8))
            return [[.. "FT.DROPINDEX"u8], index];
        return [Encoding.Latin1.GetBytes(publicName.ToUpperInvariant()), .. arguments[1..]];
    }

    /// <summary>
    /// Whether a command, given by its public name, leaves all keys unchanged. The list includes commands that Torc
    /// does not support.
    /// </summary>
    internal static bool ChangesOnlyIndexes(string name, byte[][] arguments) => name switch
    {
        "ft.create" or "ft.alter" or "ft.aliasadd" or "ft.aliasupdate" or "ft.aliasdel" or "ft.synupdate"
            or "ft.dictadd" or "ft.dictdel" or "ft._restoreifnx" or "ft.internal_update" => true,
        "ft.dropindex" => !Ascii.EqualsIgnoreCase(arguments[^1], "DD"u8) || arguments.Length == 2,
        "ft.drop" => arguments.Length > 2 && Ascii.EqualsIgnoreCase(arguments[^1], "KEEPDOCS"u8),
        _ => false,
    };
}
