using Torc.Base;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Clients;

/// <summary>The settings of the clients that send single-key commands in a run.</summary>
public sealed record WorkloadOptions
{
    public int Clients { get; init; } = 5;

    /// <summary>Mean pause of a client between two batches, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 20_000;

    /// <summary>The maximum number of commands in a pipeline.</summary>
    public int PipelineMax { get; init; } = 3;

    /// <summary>
    /// The kinds of keys, one letter each (see <see cref="OperationPlan"/>). Repeating a letter makes that kind more
    /// frequent.
    /// </summary>
    public string Families { get; init; } = "ppae";

    /// <summary>Keys in use at a time, per kind of key.</summary>
    public int Keys { get; init; } = 8;

    /// <summary>Keys get new names after this long, so that the history of one key stays short enough to check.</summary>
    public long KeyLifeMicros { get; init; } = 20_000_000;

    /// <summary>
    /// If not 0, each key name is used in three periods that are this far apart. In between, Paxos promises lapse, keys
    /// expire and tombstones are collected.
    /// </summary>
    public long KeyReturnMicros { get; init; }

    public int ValueBytesMax { get; init; } = 200;

    /// <summary>The frequency of reads, relative to the other weights.</summary>
    public int ReadWeight { get; init; } = 10;

    public int WriteWeight { get; init; } = 8;

    public int DeleteWeight { get; init; } = 2;

    public int WriteIfAbsentWeight { get; init; } = 2;

    /// <summary>The relative frequency of APPEND, INCR and writes to collections.</summary>
    public int AppendWeight { get; init; } = 4;

    public int ExpireWeight { get; init; } = 2;

    public int ReadAndDeleteWeight { get; init; }

    /// <summary>The fraction of operations that use a stream instead of a key from <see cref="Families"/>.</summary>
    public double StreamShare { get; init; }

    /// <summary>The fraction of clients that use random consistency levels instead of the run's levels.</summary>
    public double OtherLevelShare { get; init; }

    /// <summary>The fraction of clients that use a second database, which they occasionally flush.</summary>
    public double FlushingShare { get; init; }

    /// <summary>The fraction of a flushing client's operations that are FLUSHDB.</summary>
    public double FlushShare { get; init; } = 0.02;

    /// <summary>How long a client waits for its replies before it reconnects.</summary>
    public long TimeoutMs { get; init; } = 6_000;

    /// <summary>Returns the suffix of the key names that are in use at the given time.</summary>
    public long KeyEpochAt(long micros)
    {
        long life = micros / KeyLifeMicros, apart = KeyReturnMicros / KeyLifeMicros;
        return apart == 0 ? life : (life / (3 * apart) * apart) + (life % apart);
    }

    /// <summary>
    /// The workload for the linearizability checker. It has few keys with many clients each, and uses each key only
    /// briefly to keep the search tractable.
    /// </summary>
    public static WorkloadOptions Ordered { get; } = new()
    {
        Clients = 4,
        Families = "xyshzl",
        Keys = 2,
        KeyLifeMicros = 1_500_000,
        ValueBytesMax = 8,
        WriteWeight = 1,
        DeleteWeight = 1,
        WriteIfAbsentWeight = 2,
        AppendWeight = 8,
        ReadAndDeleteWeight = 1,
    };

    public static WorkloadOptions DrawOrdered(SeededRandom random)
    {
        WorkloadOptions drawn = Ordered with
        {
            Clients = (int)random.Between(2, 6),
            PauseMeanMicros = random.Between(5_000, 60_000),
            PipelineMax = (int)random.Between(1, 4),
            Keys = (int)random.Between(1, 4),
            KeyLifeMicros = random.Between(500_000, 2_500_000),
            ReadWeight = (int)random.Between(2, 12),
            WriteIfAbsentWeight = (int)random.Between(1, 5),
            AppendWeight = (int)random.Between(2, 16),
            ReadAndDeleteWeight = (int)random.Between(1, 4),
            TimeoutMs = random.Between(1_000, 8_000),
            StreamShare = 0.15,
        };
        long lifeMax = OrderedOperationsMean * drawn.PauseMeanMicros * drawn.Keys * 2 * drawn.Families.Length / (drawn.Clients * (drawn.PipelineMax + 1));
        return drawn with { KeyLifeMicros = Math.Min(drawn.KeyLifeMicros, lifeMax) };
    }

    /// <summary>Returns an ordered workload in which SETs often race with other commands.</summary>
    public WorkloadOptions WithRacingWrites()
    {
        const int MorePerKey = 3;
        string families = $"{new string(KeyModel.WithTtls, 5)}y";
        long lifeMicros = KeyLifeMicros * families.Length / (5 * Families.Length * Keys * MorePerKey);
        return this with
        {
            Clients = Math.Max(Clients, 4),
            Families = families,
            StreamShare = 0,
            Keys = 1,
            PauseMeanMicros = PauseMeanMicros / MorePerKey,
            KeyLifeMicros = Math.Max(1, lifeMicros * Clients / Math.Max(Clients, 4)),
            ReadWeight = 10,
            WriteWeight = 10,
            DeleteWeight = 2,
            AppendWeight = Math.Min(AppendWeight, 4),
        };
    }

    /// <summary>
    /// The limit on the mean number of operations per key, assuming instant replies. Longer histories have too many
    /// possible orders to search.
    /// </summary>
    private const int OrderedOperationsMean = 60;

    public static WorkloadOptions Draw(SeededRandom random) => new()
    {
        Clients = (int)random.Between(2, 9),
        PauseMeanMicros = random.Between(5_000, 60_000),
        PipelineMax = (int)random.Between(1, 6),
        Keys = (int)random.Between(2, 20),
        KeyLifeMicros = random.Between(5_000_000, 30_000_000),
        ValueBytesMax = random.Chance(0.2) ? 3_000 : (int)random.Between(1, 300),
        ReadWeight = (int)random.Between(2, 20),
        WriteWeight = (int)random.Between(2, 20),
        DeleteWeight = (int)random.Between(0, 5),
        WriteIfAbsentWeight = (int)random.Between(0, 5),
        AppendWeight = (int)random.Between(0, 10),
        ExpireWeight = (int)random.Between(0, 5),
        OtherLevelShare = random.Chance(0.5) ? 0 : 0.3,
        TimeoutMs = random.Between(1_000, 8_000),
        FlushingShare = random.Fork("flushing").Chance(0.5) ? 0.4 : 0,
    };
}
