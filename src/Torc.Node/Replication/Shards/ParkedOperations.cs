using Torc.Node.Replication.Quorum;
using Torc.Storage;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Work that waits for storage, because a shard must not block during a turn (one batch of inputs). A disk read, or
/// cold read, is added to the turn's output (the outbox). The server performs it in the background, and its waiters
/// then resume. Work that found the log full resumes, in order, whenever storage makes progress and on every tick.
/// </summary>
internal sealed class ParkedOperations(OperationPool pool)
{
    private readonly Dictionary<ColdRead, List<IResumable>> _cold = [];
    private readonly List<ColdRead> _retired = [];
    private List<IResumable> _stalled = [];
    private List<IResumable> _resuming = [];

    /// <summary>Whether any work is waiting for space in the log.</summary>
    public bool IsWaitingForLogSpace => _stalled.Count > 0;

    /// <summary>Parks work until <paramref name="cold"/> finishes or, if it is null, until the log has space.</summary>
    public void Park(IResumable resumable, ColdRead? cold, Outbox outbox)
    {
        if (cold is null)
        {
            _stalled.Add(resumable);
            return;
        }
        if (!_cold.TryGetValue(cold, out List<IResumable>? waiting))
        {
            _cold.Add(cold, waiting = []);
            outbox.ColdReads.Add(cold);
        }
        waiting.Add(resumable);
    }

    public void OnColdRead(ColdRead read)
    {
        if (!_cold.Remove(read, out List<IResumable>? waiting))
            return;
        foreach (IResumable resumable in waiting)
            Resume(resumable, read);
    }

    /// <summary>
    /// Schedules the release of a read whose operation has ended. The release is deferred because views of its records
    /// may be in use until the turn ends.
    /// </summary>
    public void Retire(ColdRead read) => _retired.Add(read);

    public void ReleaseRetired()
    {
        foreach (ColdRead read in _retired)
            read.Release();
        _retired.Clear();
    }

    /// <summary>Retries the work that found the log full.</summary>
    public void OnStorageProgress()
    {
        if (_stalled.Count == 0)
            return;
        (_stalled, _resuming) = (_resuming, _stalled);
        foreach (IResumable resumable in _resuming)
            Resume(resumable, null);
        _resuming.Clear();
    }

    private void Resume(IResumable waiting, ColdRead? finished)
    {
        waiting.Resume(finished);
        pool.Return(waiting as KeyOperation);
    }
}
