using Torc.Storage;

namespace Torc.Tests.Node;

/// <summary>
/// Frees the native memory of a node's stores after a test has dropped its cluster. The finalizer is not on the node
/// itself, because there it would keep the whole cluster alive through another garbage collection.
/// </summary>
internal sealed class DroppedStores
{
    private readonly List<ShardStore> _stores = [];

    ~DroppedStores() => _stores.ForEach(static store => store.Dispose());

    public void Add(ShardStore store) => _stores.Add(store);
}
