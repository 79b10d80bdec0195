using System.Globalization;

namespace Torc.SystemTests.Processes;

/// <summary>Threads of a process, from /proc.</summary>
internal static class ProcessThreads
{
    /// <summary>
    /// The index of the scheduling policy among the <c>stat</c> fields after the thread's name (field 41 in
    /// proc_pid_stat(5)).
    /// </summary>
    private const int PolicyField = 38;

    /// <summary>Returns the scheduling policy (a SCHED_* number) of each thread with this name.</summary>
    internal static IEnumerable<int> PoliciesOf(int processId, string name) =>
        from thread in Directory.GetDirectories($"/proc/{processId}/task")
        let stat = File.ReadAllText(Path.Combine(thread, "stat"))
        let nameEnd = stat.LastIndexOf(')')
        where stat[(stat.IndexOf('(', StringComparison.Ordinal) + 1)..nameEnd] == name
        select int.Parse(stat[(nameEnd + 2)..].Split(' ')[PolicyField], CultureInfo.InvariantCulture);
}
