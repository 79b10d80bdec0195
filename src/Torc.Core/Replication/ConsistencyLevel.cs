namespace Torc.Core.Replication;

/// <summary>
/// How many in-sync replicas must answer a read or store a write. The values are persisted and sent to peers, so they
/// must not change.
/// </summary>
public enum ConsistencyLevel : byte
{
    One = 0,
    Two = 1,
    Quorum = 2,
    All = 3,

    /// <summary>One replica in the coordinator's data center.</summary>
    LocalOne = 4,

    /// <summary>A majority of the replicas in the coordinator's data center.</summary>
    LocalQuorum = 5,

    /// <summary>A majority of the replicas in each data center that has replicas.</summary>
    EachQuorum = 6,
}
