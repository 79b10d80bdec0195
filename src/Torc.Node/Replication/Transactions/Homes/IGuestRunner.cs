using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Turns calls (serialized transactions of other nodes' clients) into guest transactions that can run on this node.
/// Each shard has its own runner.
/// </summary>
internal interface IGuestRunner
{
    /// <summary>
    /// Creates the transaction for a call. Returns null if this node cannot run it exactly as the client's node would.
    /// </summary>
    /// <param name="call">The call, which the transaction keeps using.</param>
    /// <param name="now">The current time.</param>
    /// <param name="lacksScript">Set if the call was rejected because this node does not have its script.</param>
    IGuestTransaction? Prepare(PortableCall call, Instant now, out bool lacksScript);
}

/// <summary>A transaction that runs for a client of another node.</summary>
internal interface IGuestTransaction
{
    /// <summary>Whether the latest run was a blocking command that found no data.</summary>
    bool MustBlock { get; }

    // Reports the keys that are known in advance to the workspace, which has the working copies of the rows.
    void DeclareKeys(Workspace workspace);

    /// <summary>
    /// Runs the transaction and appends a <see cref="CallResult"/>. Returns false if it cannot finish without waiting.
    /// </summary>
    bool TryRun(Workspace workspace, ByteWriter results);

    /// <summary>
    /// Called after the commit, to publish the keyspace notifications of the transaction's last run through the shard's
    /// outgoing message buffers. The client's node cannot publish them, because it does not know the order in which
    /// different nodes' transactions committed.
    /// </summary>
    void OnCommitted(Outbox outbox);
}
