using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Tracks a script's irreversible changes, such as FLUSHDB. A <see cref="Transaction"/> runs the script again after a
/// conflict, but such a change has already taken effect. The new run may therefore commit only if it requests the same
/// changes, based on the same reads.
/// </summary>
internal sealed class FlushState
{
    private int _changes; // carried out so far
    private int _changesOfRun; // requested by the current run
    private bool _isReplay; // the latest change was carried out by an earlier run
    // a retry read a newer version of a key than the original run had read before the flush
    private bool _hasReadAfterFlush;

    public bool HasFlushed { get; private set; }

    public bool HasChanges => _changes > 0;

    /// <summary>Whether the current run differs from the run that made the changes.</summary>
    public bool HasDiverged => _changesOfRun != _changes || _hasReadAfterFlush;

    public void BeginRun() => _changesOfRun = 0;

    /// <param name="isReplay">
    /// True if an earlier run already made the change, so that this run only repeats the request.
    /// </param>
    public void OnChange(bool isReplay)
    {
        _changes += isReplay ? 0 : 1;
        _changesOfRun++;
        _isReplay = isReplay;
    }

    /// <summary>Empties the transaction's rows that belong to the flushed databases.</summary>
    public void Flush(IEnumerable<TransactionRow> rows)
    {
        HasFlushed = true;
        foreach (TransactionRow row in rows)
        {
            // Remember the version that the first run read of each row that a command used (LastCommandNumber > 0), so
            // that retries can be compared with it.
            if (!_isReplay && !row.IsFlushed && row.LastCommandNumber > 0)
                row.VersionReadBeforeFlush = row.LastChangeVersion;
            _hasReadAfterFlush |= row.VersionReadBeforeFlush is { } used && used != row.LastChangeVersion;
            row.Flush();
        }
    }
}
