using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>
/// A ring of lists without hash tags: numbered jobs move from the tail of each list to the head of the next. A bare
/// RPOPLPUSH leaves no record that it ran, so the order of the jobs is the evidence. No job overtakes another, which
/// means that the n-th move out of a list takes a known job, and that the list's tail shows how many moves were
/// applied.
/// </summary>
internal sealed class QueueRing(string name, int jobsPerList, int jobBytes)
{
    internal const int Lists = 3;
    private readonly int _jobs = Lists * jobsPerList;
    private readonly int[] _unknown = new int[Lists];
    private readonly int[][] _acknowledged =
        [.. Enumerable.Range(0, Lists).Select(_ => new int[Lists * jobsPerList])];

    internal string Name => name;

    /// <summary>The commands whose replies <see cref="Audit"/> and <see cref="Verify"/> take.</summary>
    internal string[][] Reads =>
        [.. Enumerable.Range(0, Lists).Select(list => new[] { "LRANGE", Key(list), "0", "-1" })];

    /// <summary>Creates a ring whose lists are so short that BLMOVE sometimes finds its list empty.</summary>
    internal static QueueRing Small(string name) => new($"{name}:small", jobsPerList: 6, jobBytes: 8);

    /// <summary>Creates a ring of 32 KB lists, twice the size at which Torc splits a stored value into pages.</summary>
    internal static QueueRing Large(string name) => new($"{name}:large", jobsPerList: 128, jobBytes: 256);

    internal string Key(int list) => $"{name}:{list % Lists}";

    internal void Create(RespClient connection)
    {
        for (int list = 0; list < Lists; list++)
        {
            IEnumerable<string> jobs = Enumerable.Range(FirstJobOf(list), jobsPerList)
                .Select(job => $"{job}".PadLeft(jobBytes, '0'));
            connection.Transact(["DEL", Key(list)], ["LPUSH", Key(list), .. jobs]).FirstError().ShouldBeNull();
        }
    }

    internal void BeginMove(int list) => Interlocked.Increment(ref _unknown[list]);

    internal void EndMove(int list, Outcome outcome, RespValue reply)
    {
        if (outcome != Outcome.Unknown)
            Interlocked.Decrement(ref _unknown[list]);
        if (outcome == Outcome.Acknowledged)
            Interlocked.Increment(ref _acknowledged[list][JobOf(reply)]);
    }

    /// <summary>Null if the snapshot has every job once and in order; otherwise the violation.</summary>
    internal string? Audit(RespValue snapshot)
    {
        int[] jobs = JobsOf(snapshot);
        int distinct = jobs.Distinct().Count();
        if (distinct != _jobs || jobs.Length != _jobs)
            return $"{name} has {_jobs - distinct} lost and {jobs.Length - distinct} doubled jobs";
        return jobs.Where((job, index) => (job + index) % _jobs != jobs[0]).Any()
            ? $"{name} has jobs out of order"
            : null;
    }

    /// <summary>The violations in a snapshot that was taken after all clients stopped.</summary>
    internal IEnumerable<string> Verify(RespValue snapshot)
    {
        if (Audit(snapshot) is { } violation)
        {
            yield return violation;
            yield break;
        }
        int[] jobs = JobsOf(snapshot);
        int tail = _jobs - 1;
        for (int list = 0; list < Lists; list++)
        {
            // The next job to leave an empty list is the tail of the list before it.
            tail = (tail + snapshot.Items[list].Items.Count) % _jobs;
            int acknowledged = _acknowledged[list].Sum();
            if (!Enumerable.Range(acknowledged, _unknown[list] + 1).Any(moves => Explains(list, moves, jobs[tail])))
            {
                yield return $"a move out of {Key(list)} was lost, repeated, or applied although refused: "
                    + $"{acknowledged} are acknowledged and {_unknown[list]} unknown, the first job was "
                    + $"{FirstJobOf(list)} of {_jobs}, and the next is {jobs[tail]}";
            }
        }
    }

    private static int JobOf(RespValue element) => int.Parse(element.Text, CultureInfo.InvariantCulture);

    private static int[] JobsOf(RespValue snapshot) =>
        [.. snapshot.Items.SelectMany(static list => list.Items).Select(JobOf)];

    private int FirstJobOf(int list) => (Lists - 1 - list) * jobsPerList;

    /// <summary>
    /// Whether the given number of moves out of a list would leave <paramref name="nextJob"/> as its next job, and
    /// would account for every acknowledged move.
    /// </summary>
    private bool Explains(int list, int moves, int nextJob)
    {
        int[] unexplained = [.. _acknowledged[list]];
        for (int move = 0; move < moves; move++)
            unexplained[(FirstJobOf(list) + move) % _jobs]--;
        return (FirstJobOf(list) + moves) % _jobs == nextJob && unexplained.Max() <= 0;
    }
}
