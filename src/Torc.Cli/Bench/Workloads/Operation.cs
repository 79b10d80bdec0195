namespace Torc.Cli.Bench.Workloads;

/// <summary>The type of a benchmark operation. Latencies are reported per type.</summary>
internal enum Operation
{
    Read,
    Update,
    Insert,

    /// <summary>Reads consecutive keys with one MGET, because a hash-partitioned store has no ordered scan.</summary>
    Scan,

    /// <summary>A GET followed, after its reply, by a SET of the same key. The latency covers both.</summary>
    ReadModifyWrite,
}
