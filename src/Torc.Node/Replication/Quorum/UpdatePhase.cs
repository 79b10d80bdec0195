namespace Torc.Node.Replication.Quorum;

/// <summary>The step that a <see cref="ReadThenWriteOperation"/> is in, which decides where peer replies go.</summary>
internal enum UpdatePhase
{
    /// <summary>Queued for the key, waiting for storage or for the next tick, or working on the local row.</summary>
    Local,

    /// <summary>Collecting the row, and a Paxos promise, from a quorum.</summary>
    Reading,

    /// <summary>The new row has been applied locally and sent to the other replicas.</summary>
    Writing,

    /// <summary>Asking the replicas whether an earlier attempt of the same request was committed.</summary>
    CheckingOutcome,

    /// <summary>
    /// An earlier operation on the same key has included this update in its own write. Only the reply remains to be
    /// sent.
    /// </summary>
    Batched,
}
