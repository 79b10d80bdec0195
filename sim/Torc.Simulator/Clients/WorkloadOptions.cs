using Torc.Base;

namespace Torc.Simulator.Clients;

/// <summary>What clients do in a run.</summary>
public sealed record WorkloadOptions
{
    public int Clients { get; init; } = 5;

    /// <summary>Mean pause of a client between two batches, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 20_000;

    /// <summary>Commands that a client sends at once.</summary>
    public int PipelineMax { get; init; } = 3;

    /// <summary>Kinds of keys, each as often as it is named (<see cref="OperationPlan"/>).</summary>
    public string Families { get; init; } = "ppae";

    /// <summary>Keys in use at a time, per kind of key.</summary>
    public int Keys { get; init; } = 8;

    /// <summary>Keys get new names after this long, so that the history of one key stays short enough to check.</summary>
    public long KeyLifeMicros { get; init; } = 20_000_000;

    /// <summary>Not 0: each name is in use three times, so long apart. Meanwhile promises lapse, deadlines come and tombstones are collected.</summary>
    public long KeyReturnMicros { get; init; }

    public int ValueBytesMax { get; init; } = 200;

    /// <summary>Relative frequencies.</summary>
    public int ReadWeight { get; init; } = 10;

    public int WriteWeight { get; init; } = 8;

    public int DeleteWeight { get; init; } = 2;

    public int WriteIfAbsentWeight { get; init; } = 2;

    /// <summary>Of INCR, too.</summary>
    public int AppendWeight { get; init; } = 4;

    public int ExpireWeight { get; init; } = 2;

    public int ReadAndDeleteWeight { get; init; }

    /// <summary>Share of the operations that are about streams, beside <see cref="Families"/>.</summary>
    public double StreamShare { get; init; }

    /// <summary>Share of clients that work at level ONE or ALL instead of the run's.</summary>
    public double OtherLevelShare { get; init; }

    /// <summary>Share of clients whose keys are in a keyspace that they flush.</summary>
    public double FlushingShare { get; init; }

    /// <summary>Share of the operations of those that are flushes.</summary>
    public double FlushShare { get; init; } = 0.02;

    /// <summary>A client gives an answer up after this and connects again, in milliseconds.</summary>
    public long PatienceMs { get; init; } = 6_000;

    /// <summary>What the names of keys end with at a time.</summary>
    public long KeyEpochAt(long micros)
    {
        long life = micros / KeyLifeMicros, apart = KeyReturnMicros / KeyLifeMicros;
        return apart == 0 ? life : (life / (3 * apart) * apart) + (life % apart);
    }

    /// <summary>For keys that are held to one order: few, with many clients each, and so short-lived that their order can be found.</summary>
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
            PatienceMs = random.Between(1_000, 8_000),
            StreamShare = 0.15,
        };
        long lifeMax = OrderedOperationsMean * drawn.PauseMeanMicros * drawn.Keys * 2 * drawn.Families.Length / (drawn.Clients * (drawn.PipelineMax + 1));
        return drawn with { KeyLifeMicros = Math.Min(drawn.KeyLifeMicros, lifeMax) };
    }

    /// <summary>On one key, when nothing delays them: more have too many orders to search them all.</summary>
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
        PatienceMs = random.Between(1_000, 8_000),
        FlushingShare = random.Fork("flushing").Chance(0.5) ? 0.4 : 0,
    };
}
