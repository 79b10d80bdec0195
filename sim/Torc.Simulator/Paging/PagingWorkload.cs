using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Faults;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Paging;

/// <summary>
/// The clients and faults with which a run stresses paged collections (large collections that are stored as trees), in
/// addition to using tiny <see cref="PagingOptions"/>.
/// </summary>
public sealed record PagingWorkload
{
    /// <summary>The share of ordinary runs that page their collections.</summary>
    public const double Share = 0.7;

    private const int SegmentBytesMin = 1 << 15;

    public static PagingWorkload None { get; } = new();

    public bool IsAny => this != None;

    /// <summary>The number of <see cref="CollectionClient"/>s.</summary>
    public int Clients { get; init; }

    /// <summary>Whether the clients give some collections a TTL, which would let a cache evict them.</summary>
    public bool SetsTtls { get; init; } = true;

    public long PauseMeanMicros { get; init; } = 40_000;

    /// <summary>The chance that a non-blocking read misses the operating system's page cache.</summary>
    public double MissChance { get; init; }

    /// <summary>
    /// The chance that a shard evicts some unmodified tree nodes from its cache after each batch of work.
    /// </summary>
    public double DropChance { get; init; }

    /// <summary>
    /// Whether kills and power losses are delayed until their machine is checkpointing or garbage collecting a tree.
    /// </summary>
    public bool CrashesDuringPaging { get; init; }

    /// <summary>
    /// Whether the run continues until all old trees are released and garbage collected, and then checks for orphaned
    /// tree nodes.
    /// </summary>
    public bool AwaitsCleanup { get; init; }

    /// <summary>Whether the first client works on <see cref="CollectionKind.PendingEntries"/>.</summary>
    public bool HasConsumerGroup { get; init; }

    /// <summary>
    /// Lowers a run's limits so that even small collections are paged. Each replica decides independently when to page
    /// a collection.
    /// </summary>
    public static RunSettings Into(RunSettings settings, SeededRandom random)
    {
        var workload = new PagingWorkload
        {
            Clients = (int)random.Between(2, 7),
            PauseMeanMicros = random.Between(10_000, 80_000),
            MissChance = random.Chance(0.2) ? 0 : random.NextDouble(),
            DropChance = random.Chance(0.2) ? 0 : random.NextDouble() / 4,
            CrashesDuringPaging = random.Chance(0.6),
            AwaitsCleanup = random.Chance(0.25),
        };
        bool isCold = random.Chance(0.7);
        int rowBytesMin = (int)random.Between(16, random.Chance(0.6) ? 64 : 300);
        return settings with
        {
            Paging = workload,
            Node = settings.Node with
            {
                Paging = DrawOptions(rowBytesMin, random),
                ChunkedRowBytesMin = (int)random.Between(16, 400),
                ChunkBytes = (int)random.Between(32, 200),
                StreamedReplyBytesMin = 128 << random.Fork("streaming").Below(9),
            },
            Storage = settings.Storage with
            {
                SegmentBytes = isCold ? SegmentBytesMin : Math.Max(settings.Storage.SegmentBytes, SegmentBytesMin),
                ResidentBytesMax = isCold ? 64 << 10 : settings.Storage.ResidentBytesMax,
                LargeRows = new LargeCollections((int)random.Between(8, rowBytesMin + 1)),
            },
            Faults = workload.CrashesDuringPaging ? WithCrashes(settings.Faults) : settings.Faults,
        };
    }

    private static PagingOptions DrawOptions(int rowBytesMin, SeededRandom random) => new()
    {
        RowBytesMin = rowBytesMin,
        UnpagedBytesMax = rowBytesMin << random.Below(5),
        Shape = new TreeShape(LeafBytesMax: 4 << random.Below(5), ChildrenMax: (int)random.Between(4, 9)),
        MemoryBytesMax = (long)((4 << 10) * Math.Pow(2, 8 * random.NextDouble())),
        StepBytes = 64 << random.Fork("steps").Below(14),
        PatchSplicesMax = 1 << random.Fork("parts").Below(12),
    };

    private static FaultOptions WithCrashes(FaultOptions faults) => faults with
    {
        Kinds = [.. faults.Kinds, FaultKind.Kill, FaultKind.PowerLoss, FaultKind.PowerLoss],
        IntervalMeanMicros = Math.Min(faults.IntervalMeanMicros, 2_000_000),
    };
}
