using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;

namespace Torc.Commands.Search;

/// <summary>
/// The index that a command names. To use or change an index, a user must be allowed to read all keys with its
/// prefixes.
/// </summary>
internal static class NamedIndex
{
    public static IndexCatalog CatalogOf(Session session) => session.View.Map is { } map ? session.Node.Indexes.CatalogOf(map) : IndexCatalog.Empty;

    /// <summary>
    /// Finds an index by name or alias. Writes an error and returns null if it does not exist or the user may not use
    /// it.
    /// </summary>
    public static IndexEntry? Find(Session session, Request call, ByteWriter reply, int at = 1, KeyRights needed = KeyRights.Read)
    {
        IndexEntry? index = CatalogOf(session).Find(call.Arguments[at].Text());
        if (index is null)
            reply.Error(UnknownError(call.Spec, call.Arguments[at]));
        return index is not null && IsAllowed(session, call, index.Definition, reply, needed) ? index : null;
    }

    /// <summary>
    /// Checks the user's rights on the index's prefixes. Writes an error and returns false if any is missing.
    /// </summary>
    private static bool IsAllowed(
        Session session, Request call, IndexDefinition definition, ByteWriter reply, KeyRights needed) =>
        session.Login.IsUnrestricted || definition.Prefixes.All(prefix => session.Login.TryAuthorizePrefix(call, prefix, needed, reply));

    /// <summary>
    /// Returns the error for an unknown index. Redis words it differently for each command, and clients match the text.
    /// </summary>
    public static string UnknownError(CommandSpec spec, ReadOnlySpan<byte> name) => spec.Name switch
    {
        "ft.dropindex" or "ft.drop" => "Unknown Index name",
        "ft.info" or "ft.alter" or "ft.synupdate" or "ft.syndump" or "ft.aliasadd" or "ft.aliasupdate" => "Unknown index name",
        _ => $"No such index {SearchException.Quote(name)}",
    };
}
