using System.Globalization;
using Torc.SystemTests.Backups;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>
/// Tests that a point-in-time restore (<c>--moment</c>) contains every write acknowledged before that time and no write
/// sent after it, under load and while a node is killed and restarted. <c>TORC_NIGHTLY=1</c> restores 50 points in time
/// from a load that is long enough to trigger compaction.
/// </summary>
public sealed class PointInTimeTests(ITestOutputHelper output)
{
    private static readonly (int Moments, int WritesInPhase) Scale = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? (50, 8_000) : (6, 1_000);

    [SystemFact]
    public void A_restore_has_all_earlier_acknowledged_writes_and_no_later_writes()
    {
        using var destination = new TemporaryDirectory();
        using TorcCluster source = TorcCluster.Start(3, "--partitions=16", "--segment-bytes=1mb", "--durability=everysec",
            $"--backup-place={destination.Path}", "--backup-archive-interval-ms=200");
        using TorcCluster target = TorcCluster.Start(1, "--partitions=4", "--storage=memory");
        using RespClient restored = target[0].Connect();
        source[0].Backup("ARCHIVE", "ON");
        AwaitArchive(source[0], TimedWriter.NowMs);

        (TimedWriter[] writers, long[] phases) = Load(source);
        AwaitArchive(source[0], phases[^1]);
        source.KillAll();

        int seed = Random.Shared.Next(), exactReads = 0;
        var random = new Random(seed);
        for (int number = 0; number < Scale.Moments; number++)
        {
            int phase = number % (phases.Length - 1);
            long[] boundaries = [.. BoundaryTimes(writers, useSendTimes: number % 2 == 0).Where(ms => ms >= phases[phase] && ms < phases[phase + 1])];
            long timeMs = number % 5 == 4 ? random.NextInt64(phases[phase], phases[phase + 1]) : boundaries[random.Next(boundaries.Length)];
            string restoreOutput = new RestoreProgram(destination.Path).RunVerified(target[0], "--replace", $"--moment={timeMs}");
            exactReads += Check(restored, writers, timeMs, $"moment {timeMs} in phase {phase}, seed {seed}\n{restoreOutput}");
        }
        Figures.Report(output, $"{Scale.Moments} points in time among "
            + $"{writers.Sum(static writer => writer.Acknowledged)} acknowledged writes in "
            + $"{phases[^1] - phases[0]} ms; {exactReads} reads had only one valid result");
        exactReads.ShouldBeGreaterThan(10 * Scale.Moments);

        new RestoreProgram(destination.Path).RunVerified(target[0], "--replace", "--moment=latest");
        Check(restored, writers, phases[^1], "the latest moment");

        using var terminal = new PageTerminal(target[0]);
        terminal.Alias("/mnt/backups", destination.Path);
        terminal.Alias("2026-12-26T06:00:00.250Z", DateTimeOffset.FromUnixTimeMilliseconds(phases[^1])
            .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
        terminal.Verify("restore.md#point-in-time-restore", "torc restore", varies: VaryingOutput.Numbers);
    }

    /// <summary>
    /// Returns the restore times at which an error of one millisecond would change the result. For each acknowledged
    /// write, that is either the last time that must exclude it, or the first time that must include it.
    /// </summary>
    private static IEnumerable<long> BoundaryTimes(TimedWriter[] writers, bool useSendTimes) => writers
        .SelectMany(static writer => writer.Sequences).SelectMany(static sequence => sequence.Writes)
        .Where(static write => write.AcknowledgedMs != long.MaxValue).Select(write => useSendTimes ? write.SentMs : write.AcknowledgedMs + 1);

    /// <summary>Waits until every node's archive has reached a time.</summary>
    private static void AwaitArchive(TorcNode node, long wallMs) =>
        node.Until("the archive of all nodes", () => node.Backup("MOMENTS").Items.Count(period => period["to_ms"]!.Integer >= wallMs) >= 3);

    /// <summary>
    /// Runs the load in three phases: all nodes up, one node killed, and that node restarted. Returns the writers and
    /// the times of the phase boundaries.
    /// </summary>
    private static (TimedWriter[] Writers, long[] Phases) Load(TorcCluster cluster)
    {
        List<long> phases = [TimedWriter.NowMs];
        List<TimedWriter> writers = [.. Enumerable.Range(0, 6).Select(number => new TimedWriter(cluster[number % 3], $"w{number}"))];
        try
        {
            RunPhase();
            cluster[2].Kill();
            RunPhase();
            cluster[2].Restart();
            writers.Add(new TimedWriter(cluster[2], "back"));
            RunPhase();
        }
        finally
        {
            writers.ForEach(static writer => writer.Stop());
        }
        phases[^1] = TimedWriter.NowMs + 1;
        return ([.. writers], [.. phases]);

        int Acknowledged() => writers.Sum(static writer => writer.Acknowledged);

        void RunPhase()
        {
            for (int done = Acknowledged(), goal = done + Scale.WritesInPhase; done < goal; done = Acknowledged())
                Wait.Until("more writes to be acknowledged", () => Acknowledged() > done + 100, BackupClient.WaitTimeout);
            phases.Add(TimedWriter.NowMs);
        }
    }

    /// <returns>
    /// The number of reads that had only one valid result, because no write of their keys was in flight at that time.
    /// </returns>
    private static int Check(RespClient restored, TimedWriter[] writers, long timeMs, string context)
    {
        int exactReads = 0;
        foreach (TimedWriteSequence sequence in writers.SelectMany(static writer => writer.Sequences))
        {
            (int least, int most) = Bounds(sequence.Writes, timeMs);
            foreach ((string read, Func<int, string> after) in sequence.Checks)
            {
                restored.Call(read.Split(' ')).ToString().ShouldBeOneOf(
                    [.. Enumerable.Range(least, most - least + 1).Select(after)],
                    $"{read} after {least} to {most} steps; {context}");
                exactReads += least == most ? 1 : 0;
            }
        }
        (int counted, int sent) = Bounds([.. writers.SelectMany(static writer => writer.Increments)], timeMs);
        int.Parse(restored.Text("GET", TimedWriter.Shared) ?? "0").ShouldBeInRange(counted, sent, context);
        return exactReads;
    }

    /// <summary>
    /// Counts the writes that were acknowledged, and those that were sent, before the start of the given millisecond.
    /// </summary>
    private static (int Acknowledged, int Sent) Bounds(List<TimedWrite> writes, long timeMs) =>
        (writes.Count(write => write.AcknowledgedMs < timeMs), writes.Count(write => write.SentMs < timeMs));
}
