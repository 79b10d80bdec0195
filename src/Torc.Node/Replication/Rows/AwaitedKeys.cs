using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// The keys that blocked clients wait for. <see cref="LocalRows"/> reports every stored row, so
/// <see cref="Queues.BlockedClients"/> learns of a new value whether it arrives by a write, a hint or a repair.
/// </summary>
internal sealed class AwaitedKeys
{
    private readonly Dictionary<ulong, int> _keys = [];
    private readonly Queue<(ulong Key, RowKind Kind)> _changed = new();

    /// <summary>Whether <see cref="TryTake"/> has a key to return.</summary>
    public bool HasChanged => _changed.Count > 0;

    /// <summary>Adds a waiter to a key's reference count.</summary>
    /// <param name="key">A hash of the key and its database.</param>
    public void Add(ulong key) => _keys[key] = _keys.GetValueOrDefault(key) + 1;

    public bool Has(ulong key) => _keys.ContainsKey(key);

    public void Remove(ulong key)
    {
        int left = _keys[key] - 1;
        if (left == 0)
            _keys.Remove(key);
        else
            _keys[key] = left;
    }

    /// <summary>Called for every stored row. Marks the key as ready if it has a value.</summary>
    public void OnStored(in RecordKey key, RowKind kind)
    {
        if (_keys.Count > 0 && kind != RowKind.None)
            MarkReady(Promises.DbKeyHashOf(key), kind);
    }

    /// <summary>Marks a key as possibly having data for its next blocked client.</summary>
    public void MarkReady(ulong key, RowKind kind)
    {
        if (_keys.ContainsKey(key))
            _changed.Enqueue((key, kind));
    }

    public bool TryTake(out ulong key, out RowKind kind)
    {
        bool found = _changed.TryDequeue(out (ulong Key, RowKind Kind) changed);
        (key, kind) = changed;
        return found;
    }
}
