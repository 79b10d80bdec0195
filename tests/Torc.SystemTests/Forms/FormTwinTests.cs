using System.Text;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Forms;

/// <summary>
/// A value of each type grows and shrinks through its forms (docs/internals/large-collections.md), and is copied, moved
/// and compared with Redis in each of them, while one node after another is killed. Small segments bring the
/// threshold for chunks down to 256 KB, and a low memory limit causes paging.
/// </summary>
public sealed class FormTwinTests(ITestOutputHelper output)
{
    private const string AmpleMemory = "64mb", ShortMemory = "2mb";

    private static readonly string[] Options =
    [
        "--shards=1", "--segment-bytes=1mb", "--maxmemory-scope=data", $"--maxmemory={AmpleMemory}",
        "--enable-debug-command=yes",
    ];

    [SystemFact]
    public void Every_type_matches_Redis_in_every_form_while_nodes_are_killed() =>
        Run(RedisBuild.Debian, rounds: 1, changes: 1);

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Migration)]
    public void Every_type_matches_Redis_8_in_every_form_through_many_kills() =>
        Run(RedisBuild.Redis8, rounds: 5, changes: 10);

    private void PassThroughForms(Twin twin, Subject subject, int changes)
    {
        foreach ((int size, string form) in subject.Stages)
        {
            output.WriteLine($"{DateTime.UtcNow:T} {subject.Key} {size} {form}");
            subject.Resize(size);
            string found = "";
            Wait.Until($"{subject.Key} to be {form} at size {size}", () =>
            {
                twin.SetMemoryLimit(form == "paged" ? ShortMemory : AmpleMemory);
                subject.Change();
                found = twin.Torc("DEBUG", "OBJECT", subject.Key).Text;
                return found.EndsWith($"torc_form:{form}", StringComparison.Ordinal);
            }, details: () => found);
            for (int change = 0; change < changes; change++)
                subject.Change();
            subject.ReadAll();
            CopyAndMove(twin, subject);
        }
        WriteKey(twin, subject, "1", "DEL", subject.Key);
    }

    /// <summary>Checks each kind of copy, and then continues with the value under a new name.</summary>
    private static void CopyAndMove(Twin twin, Subject subject)
    {
        string key = subject.Key, other = $"{key}+", sameSlot = $"{{{other}}}";
        subject.Key = other;
        string dump = Encoding.Latin1.GetString(twin.Torc("DUMP", key).Bytes.Span);
        twin.Torc("RESTORE", other, "0", dump, "REPLACE").Text.ShouldBe("OK");
        twin.Redis("COPY", key, other);
        subject.ReadAll();
        if (subject.StoreCommand(key) is { } store)
        {
            twin.Write(store);
            subject.ReadAll();
        }
        WriteKey(twin, subject, "1", "COPY", key, other, "REPLACE");
        WriteKey(twin, subject, "1", "MOVE", other, "1");
        twin.Select(1);
        subject.ReadAll();
        WriteKey(twin, subject, "1", "DEL", other);
        twin.Select(0);
        WriteKey(twin, subject, "OK", "RENAME", key, other);
        WriteKey(twin, subject, "OK", "RENAME", other, sameSlot);
        WriteKey(twin, subject, "OK", "EVAL", "return redis.call('RENAME', KEYS[1], KEYS[2])", "2", sameSlot, key);
        string[][] publish = [["RENAME", key, sameSlot], ["RENAME", sameSlot, other]];
        Twin.ShouldMatch(Twin.TextOf(twin.TransactInTorc(publish)), "[OK OK OK]", ["EXEC"]); // one for the ID
        if (subject.IsInRedis)
            twin.Redis("RENAME", key, other).Text.ShouldBe("OK");
        twin.Read("EXISTS", key, sameSlot);
        subject.Change();
        subject.ReadAll();
    }

    private static void WriteKey(Twin twin, Subject subject, string expected, params string[] command)
    {
        Twin.ShouldMatch(Twin.TextOf(twin.WriteTorc(command)), expected, command);
        if (subject.IsInRedis)
            Twin.TextOf(twin.Redis(command)).ShouldBe(expected);
    }

    /// <summary>Kills one node at a time, and returns the number of kills.</summary>
    private static int KillInTurn(TorcCluster cluster, Random random, CancellationToken stop)
    {
        int kills = 0;
        for (; !stop.WaitHandle.WaitOne(random.Next(1_000, 4_000)); kills++)
        {
            TorcNode node = cluster[kills % cluster.Nodes.Length];
            node.Process.HasExited.ShouldBeFalse(node.Process.Errors);
            node.Kill();
            stop.WaitHandle.WaitOne(random.Next(1_000));
            node.Restart();
        }
        return kills;
    }

    private void Run(RedisBuild build, int rounds, int changes)
    {
        int seed = Random.Shared.Next();
        output.WriteLine($"seed {seed}");
        var random = new Random(seed);
        using var redis = new RedisServer(build);
        using RespClient reference = redis.Connect();
        using TorcCluster cluster = TorcCluster.Start(3, Options);
        using var twin = new Twin(cluster, reference, hasFieldTtls: build == RedisBuild.Redis8);
        using var stop = new CancellationTokenSource();
        int kills = 0;
        Task killer = Task.Run(() => kills = KillInTurn(cluster, new Random(seed), stop.Token));
        try
        {
            for (int round = 0; round < rounds; round++)
            {
                Subject[] subjects =
                [
                    new BloomSubject(twin, random), new StringSubject(twin, random), new HashSubject(twin, random),
                    new SetSubject(twin, random), new ExpiringHashSubject(twin, random), new ListSubject(twin, random),
                    new SortedSetSubject(twin, random), new StreamSubject(twin, random), new JsonSubject(twin, random),
                    new SeriesSubject(twin, random), new SuggestionsSubject(twin, random),
                ];
                foreach (Subject subject in subjects)
                {
                    subject.Key = $"{subject.GetType().Name}{round}";
                    PassThroughForms(twin, subject, changes);
                }
            }
        }
        finally
        {
            stop.Cancel();
            killer.Wait();
        }
        kills.ShouldBeGreaterThan(0);
        Figures.Report(output, $"{kills} kills");
    }
}
