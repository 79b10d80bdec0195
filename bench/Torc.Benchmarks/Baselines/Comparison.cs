namespace Torc.Benchmarks.Baselines;

/// <summary>How a benchmark's result differs from the baseline.</summary>
public enum Change
{
    Same,
    Faster,
    Slower,

    /// <summary>The benchmark is not slower, but allocates more.</summary>
    AllocatesMore,

    /// <summary>The benchmark is not in the baseline yet, and needs to be recorded.</summary>
    New,

    /// <summary>
    /// The benchmark is only in the baseline, because it was removed or was not selected for this run.
    /// </summary>
    Missing,
}

/// <summary>
/// A benchmark's recorded and current results. <paramref name="Ratio"/> is the current time divided by the recorded
/// time, corrected for the speed of the machine.
/// </summary>
public sealed record BenchmarkDiff(string Name, Measurement? Recorded, Measurement? Current, double Ratio, Change Change)
{
    /// <summary>Whether this is a regression, which fails the check.</summary>
    public bool IsWorse => Change is Change.Slower or Change.AllocatesMore;
}

/// <summary>
/// Distinguishes real performance changes from noise. A time counts as changed if it differs by more than three times
/// the combined spread of both runs; this tolerance is clamped to between 15 and 50 percent. Allocations are compared
/// exactly. The reference benchmark, a loop that uses none of Torc's code, measures the machine's current speed. Times
/// are scaled by it, so that a baseline from another machine, or a noisy neighbor, does not look like a regression.
/// </summary>
public static class Comparison
{
    public const string ReferenceName = "Reference.Arithmetic";
    public const double ToleranceMin = 0.15;
    public const double ToleranceMax = 0.5;

    private const double SpreadsAllowed = 3;

    /// <summary>
    /// Returns the factor by which the machine is slower than when the baseline was recorded, or 1 if either run lacks
    /// the reference benchmark.
    /// </summary>
    public static double MachineRatio(Baseline recorded, IReadOnlyList<Measurement> current) =>
        Find(recorded.Measurements, ReferenceName) is { } before && Find(current, ReferenceName) is { } after
            ? after.MedianNanoseconds / before.MedianNanoseconds
            : 1;

    /// <summary>Compares every benchmark that is in either run, except the reference, in name order.</summary>
    public static IReadOnlyList<BenchmarkDiff> Compare(Baseline recorded, IReadOnlyList<Measurement> current)
    {
        double machine = MachineRatio(recorded, current);
        return [.. recorded.Measurements.Concat(current)
            .Select(static measured => measured.Name)
            .Where(static name => name != ReferenceName)
            .Distinct()
            .Order(StringComparer.Ordinal)
            .Select(name => Compare(name, Find(recorded.Measurements, name), Find(current, name), machine))];
    }

    /// <summary>
    /// Combines two runs of a benchmark. Takes the lower time and allocation, because noise only increases them, and
    /// the wider spread.
    /// </summary>
    public static Measurement Better(Measurement one, Measurement other) => new(
        one.Name, Math.Min(one.MedianNanoseconds, other.MedianNanoseconds), Math.Max(one.SpreadNanoseconds, other.SpreadNanoseconds),
        Math.Min(one.AllocatedBytes, other.AllocatedBytes));

    /// <summary>
    /// Returns the benchmarks of the first run, with the better result for those that the second run repeated.
    /// </summary>
    public static IReadOnlyList<Measurement> Better(IReadOnlyList<Measurement> first, IReadOnlyList<Measurement> second) =>
        [.. first.Select(one => Find(second, one.Name) is { } other ? Better(one, other) : one)];

    /// <summary>
    /// Merges new measurements into a baseline. Their times are scaled to the speed of the baseline's machine, and the
    /// baseline keeps its reference measurement.
    /// </summary>
    public static IReadOnlyList<Measurement> Merge(Baseline old, IReadOnlyList<Measurement> measured)
    {
        double machine = MachineRatio(old, measured);
        IEnumerable<Measurement> scaled = measured
            .Where(one => one.Name != ReferenceName || Find(old.Measurements, ReferenceName) is null)
            .Select(one => one with
            {
                MedianNanoseconds = Math.Round(one.MedianNanoseconds / machine, 3),
                SpreadNanoseconds = Math.Round(one.SpreadNanoseconds / machine, 3),
            });
        Measurement[] replacing = [.. scaled];
        return [.. replacing, .. old.Measurements.Where(one => Find(replacing, one.Name) is null)];
    }

    private static BenchmarkDiff Compare(string name, Measurement? recorded, Measurement? current, double machine)
    {
        if (recorded is null)
            return new BenchmarkDiff(name, recorded, current, double.NaN, Change.New);
        if (current is null)
            return new BenchmarkDiff(name, recorded, current, double.NaN, Change.Missing);
        double ratio = current.MedianNanoseconds / recorded.MedianNanoseconds / machine;
        double noise = SpreadsAllowed * (recorded.SpreadNanoseconds / recorded.MedianNanoseconds + current.SpreadNanoseconds / current.MedianNanoseconds);
        double limit = 1 + Math.Clamp(noise, ToleranceMin, ToleranceMax);
        Change change = ratio > limit ? Change.Slower
            : current.AllocatedBytes > recorded.AllocatedBytes ? Change.AllocatesMore
            : ratio < 1 / limit ? Change.Faster
            : Change.Same;
        return new BenchmarkDiff(name, recorded, current, ratio, change);
    }

    private static Measurement? Find(IEnumerable<Measurement> measurements, string name) =>
        measurements.FirstOrDefault(measured => measured.Name == name);
}
