using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;

namespace Torc.Benchmarks.Baselines;

/// <summary>
/// Implements <c>check</c>, which compares the benchmarks with the project's <c>baseline.json</c>, and <c>record</c>,
/// which writes that file. A suspected regression is measured again before it is reported. The exit code is 1 if a
/// benchmark is slower or allocates more, and 2 if the check could not run.
/// </summary>
public static class BaselineCommands
{
    public const string Help = """
        Microbenchmarks of Torc's components. Run them from the root of the repository with
        dotnet run -c Release --project bench/Torc.Benchmarks --

          check [PART...]    compare short runs with the recorded baseline, and exit with 1 if any got slower
          record [PART...]   record a new baseline, for all benchmarks or only the named ones
          answer PORT        run a stub server with canned Redis replies, as a lower bound for bench/compare
          loops              compare the CPU time per operation of one and two event loops, without sockets
          --filter '*Row*'   long runs by BenchmarkDotNet; --help lists its own options, --list flat the benchmarks

        A PART is a substring of a benchmark's name, such as RowMerge or Find.
        """;

    private const int RegressionExitCode = 1;
    private const int ErrorExitCode = 2;

    /// <summary>
    /// The maximum number of times that a suspected regression is measured again. The best run counts.
    /// </summary>
    private const int RerunsMax = 2;

    public static int Check(string[] filters)
    {
        if (!File.Exists(BaselinePath()))
            return Fail($"{BaselinePath()} is missing: run 'record' first.");
        Baseline baseline = Baseline.FromJson(File.ReadAllText(BaselinePath()));
        IReadOnlyList<Measurement> measured = Run(name => IsChosen(name, filters));
        if (measured.All(static found => found.Name == Comparison.ReferenceName))
            return Fail($"no benchmark has {string.Join(" or ", filters)} in its name.");
        for (int rerun = 0; rerun < RerunsMax; rerun++)
        {
            string[] suspects = [.. Comparison.Compare(baseline, measured).Where(static compared => compared.IsWorse).Select(static compared => compared.Name)];
            if (suspects.Length == 0)
                break;
            Console.WriteLine($"again, to be sure: {string.Join(", ", suspects)}");
            measured = Comparison.Better(measured, Run(suspects.Contains));
        }
        IReadOnlyList<BenchmarkDiff> all = Comparison.Compare(baseline, measured);
        Print(baseline, measured, filters.Length == 0 ? all : [.. all.Where(static compared => compared.Change != Change.Missing)]);
        return all.Any(static compared => compared.IsWorse) ? RegressionExitCode : 0;
    }

    public static int Record(string[] filters)
    {
        IReadOnlyList<Measurement> measured = Comparison.Better(Run(name => IsChosen(name, filters)), Run(name => IsChosen(name, filters)));
        IReadOnlyList<Measurement> recorded = measured;
        if (filters.Length > 0 && File.Exists(BaselinePath()))
            recorded = Comparison.Merge(Baseline.FromJson(File.ReadAllText(BaselinePath())), measured);
        var baseline = new Baseline(RuntimeInformation.ProcessArchitecture.ToString(), RuntimeInformation.FrameworkDescription, recorded);
        File.WriteAllText(BaselinePath(), baseline.ToJson());
        foreach (Measurement benchmark in measured.OrderBy(static benchmark => benchmark.Name, StringComparer.Ordinal))
            Console.WriteLine($"{benchmark.Name,-48} {Time(benchmark)} {benchmark.AllocatedBytes,6} B");
        Console.WriteLine($"recorded in {BaselinePath()}");
        return 0;
    }

    /// <summary>
    /// Runs the chosen benchmarks, and always the reference benchmark, which measures the machine's speed.
    /// </summary>
    private static List<Measurement> Run(Func<string, bool> isChosen)
    {
        var found = new List<Measurement>();
        foreach (Type type in BenchmarkTypes())
        {
            BenchmarkRunInfo run = BenchmarkConverter.TypeToBenchmarks(type, BenchmarkSettings.Short());
            BenchmarkCase[] cases = [.. run.BenchmarksCases.Where(benchmark => NameOf(benchmark) == Comparison.ReferenceName || isChosen(NameOf(benchmark)))];
            if (cases.Length == 0)
                continue;
            Console.WriteLine($"{type.Name} ...");
            Summary summary = BenchmarkRunner.Run(new BenchmarkRunInfo(cases, type, run.Config));
            found.AddRange(summary.Reports.Select(Measure));
        }
        return found;
    }

    private static Type[] BenchmarkTypes() => [.. typeof(BaselineCommands).Assembly.GetExportedTypes()
        .Where(static type => type.Namespace == "Torc.Benchmarks.Parts" && type.Name.EndsWith("Benchmarks", StringComparison.Ordinal))
        .OrderBy(static type => type.Name, StringComparer.Ordinal)];

    private static bool IsChosen(string name, string[] filters) =>
        filters.Length == 0 || filters.Any(filter => name.Contains(filter, StringComparison.OrdinalIgnoreCase));

    private static string NameOf(BenchmarkCase benchmark) =>
        $"{benchmark.Descriptor.Type.Name.Replace("Benchmarks", "", StringComparison.Ordinal)}.{benchmark.Descriptor.WorkloadMethod.Name}";

    private static Measurement Measure(BenchmarkReport report)
    {
        if (report.ResultStatistics is not { } statistics)
            throw new InvalidOperationException($"{NameOf(report.BenchmarkCase)} gave no result: "
                + $"{string.Join("; ", report.ExecuteResults.SelectMany(static result => result.Errors))}");
        return new Measurement(
            NameOf(report.BenchmarkCase), Math.Round(statistics.Median, 3), Math.Round(statistics.InterquartileRange, 3),
            report.GcStats.GetBytesAllocatedPerOperation(report.BenchmarkCase) ?? 0);
    }

    private static void Print(Baseline baseline, IReadOnlyList<Measurement> measured, IReadOnlyList<BenchmarkDiff> all)
    {
        Console.WriteLine();
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"This machine takes {Comparison.MachineRatio(baseline, measured):0.00} times as long as the baseline's; the ratios are corrected for that."));
        Console.WriteLine($"{"",-48} {"then",12} {"now",12} {"ratio",6} {"allocated",12}");
        foreach (BenchmarkDiff benchmark in all)
        {
            string ratio = benchmark.Ratio.ToString("0.00", CultureInfo.InvariantCulture);
            string bytes = $"{benchmark.Recorded?.AllocatedBytes} -> {benchmark.Current?.AllocatedBytes} B";
            string verdict = benchmark.Change switch
            {
                Change.Same => "",
                Change.Slower => "SLOWER",
                Change.AllocatesMore => "ALLOCATES MORE",
                _ => benchmark.Change.ToString().ToLowerInvariant(),
            };
            Console.WriteLine($"{benchmark.Name,-48} {Time(benchmark.Recorded)} {Time(benchmark.Current)} {ratio,6} {bytes,12} {verdict}");
        }
        string[] worse = [.. all.Where(static benchmark => benchmark.IsWorse).Select(static benchmark => benchmark.Name)];
        Console.WriteLine(worse.Length == 0 ? "Nothing got slower." : $"Worse than the baseline: {string.Join(", ", worse)}");
    }

    private static string Time(Measurement? benchmark) =>
        benchmark is null ? $"{"-",12}" : string.Create(CultureInfo.InvariantCulture, $"{benchmark.MedianNanoseconds,9:0.0} ns");

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return ErrorExitCode;
    }

    private static string BaselinePath([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "..", "baseline.json"));
}
