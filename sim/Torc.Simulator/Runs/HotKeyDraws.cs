using Torc.Base;
using Torc.Node.Replication.HotKeys;

namespace Torc.Simulator.Runs;

/// <summary>
/// Randomizes the hot-key settings. Simulated clients are few and slow, so half of the runs lower the threshold until
/// most keys count as hot.
/// </summary>
internal static class HotKeyDraws
{
    private const double Share = 0.5;

    /// <summary>Options under which every recently used key is hot.</summary>
    public static HotKeyOptions Always { get; } = new() { RequestsPerSecondMin = 0, WindowMs = 50, CoolingMs = 2_000 };

    public static RunSettings Into(RunSettings settings, SeededRandom random)
    {
        if (!random.Chance(Share))
            return settings;
        var options = new HotKeyOptions
        {
            RequestsPerSecondMin = random.Chance(0.6) ? 0 : (int)random.Between(1, 40),
            WindowMs = (int)random.Between(10, 400),
            CoolingMs = random.Chance(0.3) ? (int)random.Between(1, 100) : (int)random.Between(100, 3_000),
            KeysMax = random.Chance(0.2) ? 1 + random.Below(4) : 64,
        };
        settings = random.Chance(0.5) ? settings : WithContention(settings, factor: 2 + random.Below(3));
        options = options with { DelayedRequestsMin = 1 << random.Below(6) };
        return settings with { Node = settings.Node with { HotKeys = options } };
    }

    /// <summary>
    /// Increases contention at the same request rate, by using fewer keys and multiplying pipeline lengths and pauses
    /// by <paramref name="factor"/>. Keys are replaced sooner, so that their histories stay short.
    /// </summary>
    public static RunSettings WithContention(RunSettings settings, int factor) => settings with
    {
        Workload = settings.Workload with
        {
            Keys = 1,
            PipelineMax = factor * settings.Workload.PipelineMax,
            PauseMeanMicros = factor * settings.Workload.PauseMeanMicros,
            KeyLifeMicros = settings.Workload.KeyLifeMicros / 5,
        },
        OrderedWorkload = settings.OrderedWorkload with
        {
            Families = "xxxxyshzl",
            Keys = 1,
            PipelineMax = factor * settings.OrderedWorkload.PipelineMax,
            PauseMeanMicros = factor * settings.OrderedWorkload.PauseMeanMicros,
            KeyLifeMicros = settings.OrderedWorkload.KeyLifeMicros / (2 * settings.OrderedWorkload.Keys),
        },
    };
}
