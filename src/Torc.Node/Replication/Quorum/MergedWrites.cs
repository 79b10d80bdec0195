using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// Plain writes, such as SET, that lost to a newer version while a later write of the same key was in progress. A retry
/// would get a new timestamp and overwrite that later <see cref="WriteOperation"/>. So they count as applied just
/// before it, and share its outcome.
/// </summary>
internal sealed class MergedWrites(OperationTable operations, OperationPool pool)
{
    private readonly List<ulong> _operations = [];

    public void Add(WriteOperation earlier) => _operations.Add(earlier.Id);

    public void OnLaterWriteEnded(bool isAcknowledged)
    {
        foreach (ulong id in _operations)
        {
            if (operations.Find(id) is not WriteOperation earlier)
                continue;
            earlier.OnLaterWriteEnded(isAcknowledged);
            pool.Return(earlier);
        }
        _operations.Clear();
    }
}
