using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using Torc.Commands.Cluster;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;

namespace Torc.Commands.Search;

/// <summary>
/// A command that changes the cluster's indexes. The change is applied to the latest cluster map when the next map is
/// proposed, so concurrent changes through different nodes are not lost.
/// </summary>
/// <remarks>
/// Adding an index or an alias requires read access to the index's prefixes. Changing what an existing name returns
/// affects every other user of that name, so it also requires write access.
/// </remarks>
internal abstract class IndexChange() : MapPlan("the indexes")
{
    private volatile Refusal? _refusal; // also written by the control plane's thread
    private NodeIndexes _indexes = null!;

    public sealed override void Start(PlanContext context)
    {
        _indexes = context.Session.Node.Indexes;
        ClusterMap map = context.Session.View.Map!;
        if (TryPrepare(context) && TryAdmit(context, map) && EncodeNextCatalog(map) is not null)
        {
            Submit(context, new OperatorRequest.ChangeIndexes(EncodeNextCatalog));
            return;
        }
        if (_refusal is not null)
            OnRefused(context, "");
        context.Finish();
    }

    /// <summary>Parses the command's arguments. On failure, writes an error and returns false.</summary>
    protected abstract bool TryPrepare(PlanContext context);

    /// <summary>
    /// Returns the changed catalog, or null after calling <see cref="Refuse"/>. Any thread may call it, once for each
    /// cluster map on which the change is attempted.
    /// </summary>
    /// <param name="catalog">The catalog before the change.</param>
    /// <param name="epoch">The epoch of the cluster map that will contain the change.</param>
    protected abstract IndexCatalog? Apply(IndexCatalog catalog, ulong epoch);

    /// <summary>The rights that the command needs to change this catalog. Any thread may call it.</summary>
    protected abstract IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog);

    protected sealed override IEnumerable<PrefixRight> PrefixRights(ClusterMap map) => RightsNeeded(_indexes.CatalogOf(map));

    protected static IEnumerable<PrefixRight> RightsToRead(IndexDefinition? index) =>
        index?.Prefixes.Select(static prefix => new PrefixRight(prefix, KeyRights.Read)) ?? [];

    /// <summary>Reading and writing are listed separately because different key patterns may grant them.</summary>
    protected static IEnumerable<PrefixRight> RightsToChange(IndexDefinition? index) =>
        RightsToRead(index).Concat(RightsToRead(index).Select(static right => right with { Needed = KeyRights.Write }));

    protected IndexCatalog? Refuse(string error, bool isLimit = false)
    {
        _refusal = new Refusal(error, isLimit);
        return null;
    }

    protected sealed override void OnRefused(PlanContext context, string reason)
    {
        if (_refusal is { } refusal)
            context.Reply.Error(refusal.Error, refusal.IsLimit);
        else
            base.OnRefused(context, reason);
    }

    private bool TryAdmit(PlanContext context, ClusterMap map) => PrefixRights(map).All(
        right => context.Session.Login.TryAuthorizePrefix(context.Call, right.Prefix, right.Needed, context.Reply));

    private byte[]? EncodeNextCatalog(ClusterMap map)
    {
        _refusal = null;
        byte[]? bytes = Apply(_indexes.CatalogOf(map), map.Epoch + 1)?.Encode();
        if (bytes is { Length: > ClusterMap.IndexesBytesMax })
            Refuse($"ERR index definitions are limited to {ClusterMap.IndexesBytesMax} bytes in total; drop an index "
                + "first", isLimit: true);
        return _refusal is null ? bytes : null;
    }

    private sealed record Refusal(string Error, bool IsLimit);
}

/// <summary>FT.CREATE.</summary>
internal sealed class CreateIndex : IndexChange
{
    private IndexDefinition? _definition;
    private long _createdMs;

    protected override bool TryPrepare(PlanContext context)
    {
        _createdMs = context.Session.View.Clock.Correct(context.Session.Now).WallMs;
        if (context.Call.Keyspace != IndexCatalog.Keyspace)
            context.Reply.Error("Cannot create index on db != 0");
        else if (!IndexDefinition.TryParse(context.Arguments, out _definition, out SearchException? error))
            context.Reply.Error(error.Message, error.IsLimit);
        else
            // Some options can be parsed only by nodes with feature level 7 (Redis 8 support).
            return _definition.OptionNeedingClusterLevel7 is not { } name || Redis8Options.CheckClusterLevel(context.Call, name, context.Reply);
        return false;
    }

    /// <summary>
    /// SQL treats the keys with a common prefix as an implicit table. An index that is named after its prefix replaces
    /// that table for all users, so creating it also requires write access.
    /// </summary>
    protected override IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog)
    {
        byte[] table = TableNames.PrefixOf(_definition!.Name);
        byte[] name = Encoding.UTF8.GetBytes(_definition.Name);
        bool replacesTable = catalog.Find(_definition.Name) is null
            && _definition.Prefixes.Any(prefix => prefix.AsSpan().StartsWith(table) || prefix.SequenceEqual(name));
        return replacesTable ? RightsToChange(_definition) : RightsToRead(_definition);
    }

    protected override IndexCatalog? Apply(IndexCatalog catalog, ulong epoch) =>
        catalog.Find(_definition!.Name) is not null ? Refuse("Index already exists")
        : catalog.Indexes.Count == IndexCatalog.IndexesMax ? Refuse(
            $"ERR a cluster can have at most {IndexCatalog.IndexesMax} indexes; drop an index first", isLimit: true)
        : catalog.With(new IndexEntry(_definition, epoch, epoch, _createdMs));
}

/// <summary>
/// A change to an existing index. It fails if the index is dropped and recreated first, because the user's permissions
/// were checked against the old index's prefixes.
/// </summary>
/// <param name="at">The argument position of the index name.</param>
internal abstract class NamedIndexChange(int at = 1) : IndexChange
{
    private IndexEntry? _target;
    private string _unknownIndexError = "";

    protected IndexDefinition TargetDefinition => _target!.Definition;

    protected override bool TryPrepare(PlanContext context)
    {
        _unknownIndexError = NamedIndex.UnknownError(context.Call.Spec, context.Arguments[at]);
        _target = NamedIndex.Find(context.Session, context.Call, context.Reply, at);
        return _target is not null;
    }

    protected override IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog) => RightsToChange(TargetDefinition);

    protected sealed override IndexCatalog? Apply(IndexCatalog catalog, ulong epoch) =>
        catalog.Indexes.GetValueOrDefault(_target!.Name) is { } index && index.CreatedEpoch == _target.CreatedEpoch ? Apply(catalog, index, epoch) : Refuse(_unknownIndexError);

    protected abstract IndexCatalog? Apply(IndexCatalog catalog, IndexEntry index, ulong epoch);
}

internal delegate bool Redefinition(
    IndexDefinition before, CommandBuffer command,
    [NotNullWhen(true)] out IndexDefinition? after, [NotNullWhen(false)] out SearchException? error);

/// <summary>FT.ALTER and FT.SYNUPDATE.</summary>
internal sealed class RedefineIndex(Redefinition redefine) : NamedIndexChange
{
    private byte[][] _command = [];

    protected override bool TryPrepare(PlanContext context)
    {
        _command = [.. Enumerable.Range(0, context.Arguments.Count).Select(position => context.Arguments[position].ToArray())];
        if (!base.TryPrepare(context))
            return false;
        redefine(TargetDefinition, context.Arguments, out IndexDefinition? after, out _); // Apply reports any error
        return after?.OptionNeedingClusterLevel7 is not { } name || Redis8Options.CheckClusterLevel(context.Call, name, context.Reply);
    }

    protected override IndexCatalog? Apply(IndexCatalog catalog, IndexEntry index, ulong epoch)
    {
        using var command = new CommandBuffer();
        Array.ForEach(_command, argument => command.Add(argument));
        return redefine(index.Definition, command, out IndexDefinition? after, out SearchException? error)
            ? catalog.With(index with { Definition = after, Revision = epoch })
            : Refuse(error.Message, error.IsLimit);
    }
}

/// <summary>The step of FT.DROPINDEX that removes the definition. It deletes no documents.</summary>
internal sealed class RemoveIndex : NamedIndexChange
{
    protected override IndexCatalog? Apply(IndexCatalog catalog, IndexEntry index, ulong epoch) => catalog.Without(index);
}

/// <summary>FT.ALIASADD, or FT.ALIASUPDATE if <paramref name="replaces"/> is true.</summary>
internal sealed class SetAlias(bool replaces) : NamedIndexChange(at: 2)
{
    private const int NameBytesMax = 1_024;

    private string _alias = "";

    protected override bool TryPrepare(PlanContext context)
    {
        ReadOnlySpan<byte> name = context.Arguments[1];
        if (name.Length > NameBytesMax || !Utf8.IsValid(name))
        {
            context.Reply.LimitError($"ERR an alias must be UTF-8 text of at most {NameBytesMax} bytes");
            return false;
        }
        _alias = name.Text();
        return base.TryPrepare(context);
    }

    protected override IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog)
    {
        IndexEntry? before = replaces && catalog.Aliases.ContainsKey(_alias) ? catalog.Find(_alias) : null;
        return before?.Name == TargetDefinition.Name ? RightsToRead(TargetDefinition) : RightsToRead(TargetDefinition).Concat(RightsToChange(before?.Definition));
    }

    protected override IndexCatalog? Apply(IndexCatalog catalog, IndexEntry index, ulong epoch) =>
        catalog.Indexes.ContainsKey(_alias) ? Refuse("Alias conflicts with an existing index name")
        : catalog.Aliases.ContainsKey(_alias) && !replaces ? Refuse("Alias already exists")
        : !catalog.Aliases.ContainsKey(_alias) && catalog.Aliases.Count == IndexCatalog.AliasesMax ? Refuse(
            $"ERR a cluster can have at most {IndexCatalog.AliasesMax} aliases; delete an alias first", isLimit: true)
        : catalog with { Aliases = catalog.Aliases.SetItem(_alias, index.CreatedEpoch) };
}

/// <summary>FT.ALIASDEL.</summary>
internal sealed class DeleteAlias : IndexChange
{
    private string _alias = "";

    protected override bool TryPrepare(PlanContext context)
    {
        _alias = context.Arguments[1].Text();
        return true;
    }

    protected override IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog) =>
        RightsToChange(catalog.Aliases.ContainsKey(_alias) ? catalog.Find(_alias)?.Definition : null);

    protected override IndexCatalog? Apply(IndexCatalog catalog, ulong epoch) =>
        catalog.Aliases.ContainsKey(_alias) ? catalog with { Aliases = catalog.Aliases.Remove(_alias) } : Refuse("Alias does not exist");
}
