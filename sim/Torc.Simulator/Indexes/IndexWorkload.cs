using Torc.Base;
using Torc.Commands;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Indexes;

/// <summary>The settings of the clients that write documents and query the indexes over them.</summary>
public sealed record IndexWorkload
{
    public static IndexWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 3;

    /// <summary>
    /// The number of clients that mirror keys with TORC.WATCH. Every other watcher follows only the documents, and the
    /// rest follow all keys.
    /// </summary>
    public int Watchers { get; init; }

    /// <summary>The number of documents per client.</summary>
    public int Documents { get; init; } = 12;

    /// <summary>
    /// The maximum size of an unindexed padding field. In some runs, it makes documents big enough to be stored as
    /// large rows or in chunks.
    /// </summary>
    public int PaddingBytesMax { get; init; } = 100;

    /// <summary>Mean pause of a client between two calls, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 60_000;

    /// <summary>
    /// Adds the index workload to a run. Index builds are slow in some runs, so that queries reach replicas whose index
    /// is not ready.
    /// </summary>
    public static RunSettings Into(RunSettings settings, SeededRandom random) => settings with
    {
        Indexes = new IndexWorkload
        {
            Watchers = 3,
            Documents = (int)random.Between(4, 40),
            PaddingBytesMax = (int)random.Between(1, 400),
            PauseMeanMicros = random.Between(30_000, 200_000)
        },
        Node = settings.Node with
        {
            Families = new CommandOptions
            {
                Search = new()
                {
                    BuildRowsPerSecondMax = (int)random.Between(300, 10_000),
                    TimeoutMs = (int)random.Between(500, 5_000),
                },
            },
        },
    };
}
