using System.Text;
using Torc.Commands.Migration;
using Torc.Commands.Scripts;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Access;

namespace Torc.Commands.Restore.Reading;

/// <summary>A named definition, and the client commands that recreate it.</summary>
public sealed record Definition(string Name, IReadOnlyList<byte[][]> Commands);

/// <summary>
/// The indexes, functions, scripts and users in a backup, as the commands that recreate them. The user who restores
/// them needs permission to run those commands.
/// </summary>
public sealed class SavedDefinitions(SavedCluster cluster)
{
    /// <summary>The search indexes with their synonyms and aliases. SQL tables are indexes too.</summary>
    public IReadOnlyList<Definition> Indexes => field ??= ReadIndexes();

    /// <summary>The dictionaries of FT.DICTADD.</summary>
    public IReadOnlyList<Definition> Dictionaries => field ??=
    [
        .. IndexCatalog.Decode(cluster.Map.Indexes.Span).Dictionaries.ByName.Select(static pair => new Definition(
            pair.Key, [[.. pair.Value.Prepend(pair.Key).Prepend("FT.DICTADD").Select(SpellingDictionaries.BytesOf)]])),
    ];

    public IReadOnlyList<Definition> Libraries => field ??= ReadSources(ScriptStore.FunctionsKey.ToArray(), Words("FUNCTION LOAD REPLACE"));

    /// <summary>The scripts that were stored with SCRIPT LOAD.</summary>
    public IReadOnlyList<Definition> Scripts => field ??= ReadSources(ScriptStore.ScriptsKey.ToArray(), Words("SCRIPT LOAD"));

    /// <summary>The names of the users that have rate limits.</summary>
    public IReadOnlyList<string> LimitedUsers => [.. Users.Where(static user => !user.Limits.IsNone).Select(NameOf)];

    public IReadOnlyList<string> UsersWithDatabaseRules =>
        [.. Users.Where(static user => user.HasDatabaseRules).Select(NameOf)];

    /// <summary>
    /// The progress note of a restore that was unfinished when the backup was taken, or empty if there was none.
    /// </summary>
    public string RestoreNote => Encoding.UTF8.GetString(SystemValue(RestoreCommands.NoteKey.ToArray())?.Bytes ?? []);

    /// <summary>
    /// Whether an import was unfinished. If so, the saved expiry times may still be postponed by that import.
    /// </summary>
    public bool HasUnfinishedImport => SystemValue(ImportNote.Key.ToArray()) is { Bytes.Length: > 0 };

    private IReadOnlyList<User> Users => field ??= cluster.Map.Users.IsEmpty
        ? []
        : [.. UserTable.Decode(cluster.Map.Users.Span, CommandFamilies.CreateTable()).All];

    /// <summary>
    /// Returns the users, in commands that the target's cluster level supports. The list is empty if users were defined
    /// in the nodes' settings.
    /// </summary>
    public IReadOnlyList<Definition> UsersFor(int targetLevel) => [.. Users.Select(user => DefinitionOf(user, targetLevel))];

    private static byte[][] Words(string text) => [.. text.Split(' ').Select(AclStrings.Bytes)];

    private static string NameOf(User user) => Encoding.UTF8.GetString(AclStrings.Bytes(user.Name));

    private static Definition DefinitionOf(User user, int targetLevel)
    {
        string reset = $"ACL SETUSER {user.Name} off resetpass resetkeys resetchannels -@all clearselectors";
        if (targetLevel >= ClusterLevel.RateLimits)
            reset += " " + RateLimits.ResetRules;
        if (targetLevel >= ClusterLevel.DatabaseRules)
            reset += " " + DatabaseRights.Unrestricted.Rule;
        return new(NameOf(user), [[.. Words(reset), .. Words(user.AclLine)[2..]]]);
    }

    private Definition[] ReadIndexes()
    {
        IndexCatalog catalog = IndexCatalog.Decode(cluster.Map.Indexes.Span);
        return [.. catalog.Indexes.Values.Select(index => new Definition(index.Name, [.. index.Definition.Commands(), .. AliasesOf(index)]))];

        IEnumerable<byte[][]> AliasesOf(IndexEntry index) => catalog.Aliases.Where(alias => alias.Value == index.CreatedEpoch)
            .Select(byte[][] (alias) => [.. Words("FT.ALIASUPDATE"), Encoding.UTF8.GetBytes(alias.Key), Encoding.UTF8.GetBytes(index.Name)]);
    }

    private SavedValue? SystemValue(byte[] key) =>
        cluster.Values(KeyspaceSettings.SystemId, cluster.Map.PartitionOf(Slots.Of(key))).FirstOrDefault(value => value.Key.AsSpan().SequenceEqual(key));

    private List<Definition> ReadSources(byte[] key, byte[][] command)
    {
        SavedValue? row = SystemValue(key);
        List<Definition> found = [];
        for (var sources = new ElementReader(RowKind.Hash, row?.Bytes, 0); sources.MoveNext();)
            found.Add(new Definition(Encoding.UTF8.GetString(sources.Name), [[.. command, sources.Value.ToArray()]]));
        return found;
    }
}
