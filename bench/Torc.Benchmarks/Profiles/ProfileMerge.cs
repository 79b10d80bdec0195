using System.Globalization;

namespace Torc.Benchmarks.Profiles;

/// <summary>Combines the profile-guided optimization (PGO) data that several processes have recorded.</summary>
internal static class ProfileMerge
{
    internal const string NoSample = "NULL";

    /// <summary>
    /// Methods whose counters are all below this value are omitted, because they would mislead the compiler about which
    /// branches are rare.
    /// </summary>
    private const int CountMin = 100;

    internal static IEnumerable<RecordedMethod> Merge(IEnumerable<RecordedMethod> methods) =>
        methods
            .GroupBy(static method => (method.Name, method.Signature, method.IlBytes, method.Probes.Length))
            .Select(static group => Merge(group.ToArray()))
            .Where(static method => method.Probes.Any(static probe => probe.IsCounter && probe.Count >= CountMin))
            .OrderBy(static method => method.Name + method.Signature, StringComparer.Ordinal);

    private static RecordedMethod Merge(RecordedMethod[] recordings)
    {
        Probe[] probes = [.. recordings[0].Probes];
        for (int index = 0; index < probes.Length; index++)
        {
            // A probe that samples a call site's targets follows the probe that counts the site's calls.
            string[] values = probes[index].IsCounter
                ? [recordings.Sum(one => one.Probes[index].Count).ToString(CultureInfo.InvariantCulture)]
                : Resample([.. recordings.Select(one => (one.Probes[index - 1].Count, one.Probes[index].Values))]);
            probes[index] = probes[index] with { Values = values };
        }
        return recordings[0] with { Probes = probes };
    }

    /// <summary>
    /// Merges the samples of a call site, so that each target appears in proportion to its share of all calls.
    /// </summary>
    private static string[] Resample((long Calls, string[] Samples)[] recordings)
    {
        int size = recordings[0].Samples.Length;
        Dictionary<string, double> calls = [];
        foreach ((long count, string[] samples) in recordings)
        {
            string[] names = [.. samples.Where(static name => name != NoSample)];
            foreach (string name in names)
                calls[name] = calls.GetValueOrDefault(name) + ((double)count / names.Length);
        }
        double total = Math.Max(calls.Values.Sum(), 1);
        return
        [
            .. calls.OrderByDescending(static pair => pair.Value)
                .SelectMany(pair => Enumerable.Repeat(pair.Key, (int)Math.Round(size * pair.Value / total)))
                .Concat(Enumerable.Repeat(NoSample, size))
                .Take(size),
        ];
    }
}
