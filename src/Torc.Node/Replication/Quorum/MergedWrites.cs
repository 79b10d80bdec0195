using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// Plain writes that were superseded while a later write of the same key was in progress. A retry would reorder them,
/// so they count as applied just before that later <see cref="WriteOperation"/>, and share its outcome.
/// </summary>
internal sealed class MergedWrites(OperationTable operations, OperationPool pool)
{
    private readonly List<ulong> _operations = [];

    public void Add(WriteOperation earlier) => _operations.Add(earlier.Id);

    public void OnLaterEnded(bool isAcknowledged)
    {
        foreach (ulong id in _operations)
        {
            if (operations.Find(id) is not WriteOperation earlier)
                continue;
            earlier.OnLaterEnded(isAcknowledged);
            pool.Return(earlier);
        }
        _operations.Clear();
    }
}
