using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// A group of commands together with the state that they keep. This is how a feature attaches to the engine: a node
/// receives its families in a <see cref="CommandTable"/>, and knows nothing else about them.
/// </summary>
public sealed record CommandFamily(IEnumerable<CommandSpec> Specs)
{
    /// <summary>Creates the family's state on a node; see <see cref="TorcNode.StateOf{T}"/>.</summary>
    internal Func<TorcNode, object>? CreateState { get; init; }

    /// <summary>
    /// Creates an observer of a shard's writes, which maintains derived data such as a search index; see
    /// <see cref="RowObservers.Get{T}"/>.
    /// </summary>
    internal Func<Shard, IRowObserver>? CreateObserver { get; init; }

    /// <summary>Encodes values for change feed entries. Only one family sets this property.</summary>
    internal IChangeFormat? ChangeFormat { get; init; }
}
