using System.Text;
using Torc.Cli.Migration;
using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Tests.Cli.Migration;

public sealed class CommandReplayTests
{
    private const string Source = "old:6379";

    [Theory]
    [InlineData("SWAPDB 0 2")]
    [InlineData("FLUSHDB")]
    [InlineData("FLUSHALL")]
    public void An_import_that_is_killed_at_any_step_can_continue(string command)
    {
        HashSet<ImportPhase> phases = [];
        for (int callsLeft = 0; callsLeft < 20; callsLeft++)
        {
            var cluster = new LoopChannel();
            using CommandReplay replay = Begin(cluster);
            Replay(replay, "SELECT 1", "SET held 1 EX 100", "SELECT 0");
            cluster.CallsLeft = callsLeft;

            bool isKilled = Record.Exception(() => Replay(replay, command)) is OperationCanceledException;

            cluster.CallsLeft = int.MaxValue;
            UnfinishedImport open = UnfinishedImport.Read(cluster).ShouldNotBeNull($"after {callsLeft} calls");
            open.Source.ShouldBe(Source);
            phases.Add(open.Phase);
            new BulkKeyOperations(cluster).FinishReplay(Source);
            UnfinishedImport.Read(cluster).ShouldBeNull();
            cluster.CallOrThrow(1, "TTL", "held").Integer.ShouldBeLessThanOrEqualTo(100);
            if (!isKilled)
                break;
        }
        phases.ShouldBe([ImportPhase.Replaying, ImportPhase.Flushing], ignoreOrder: true);
    }

    [Fact]
    public void An_import_whose_checkpoint_was_deleted_is_unfinished_but_cannot_resume()
    {
        var cluster = new LoopChannel();
        using CommandReplay replay = Begin(cluster);

        cluster.CallOrThrow(0, "DEL", Checkpoint.KeyOf(0));

        UnfinishedImport.Read(cluster).ShouldBe(new UnfinishedImport(ImportPhase.Ended, Source));
        Should.Throw<MigrationException>(() => UnfinishedImport.RequireNone(cluster)).Message.ShouldContain("--finish");
    }

    [Theory]
    [InlineData(false, "refuses the command \"INCR\" \"list\" in database 0: WRONGTYPE")]
    [InlineData(true, "refused a replayed command")]
    public void A_failed_command_stops_the_import_and_prevents_resuming(bool losesReply, string expected)
    {
        var cluster = new LoopChannel();
        using CommandReplay replay = Begin(cluster);
        cluster.LosesExecReply = losesReply;

        Should.Throw<MigrationException>(() => Replay(replay, "RPUSH list a", "INCR list", "SET later 1"))
            .Message.ShouldContain(expected);

        Checkpoint.Read(cluster, 0)!.CanResume.ShouldBeFalse();
    }

    [Fact]
    public void Commands_whose_reply_is_lost_are_applied_once()
    {
        var cluster = new LoopChannel();
        using CommandReplay replay = Begin(cluster);
        cluster.LosesExecReply = true;

        // Replies that are nested, null, or look like an error must not count as failures.
        Replay(replay, "RPUSH list -ERR\r\n-a b", "LPOP list 1", "LPOP none", "LPOP none 1", "SELECT 3", "INCR count");

        cluster.CallOrThrow(3, "GET", "count").Text.ShouldBe("1");
        Checkpoint.Read(cluster, 0).ShouldBe(new Checkpoint(Source, "id", Offset: 6, Database: 3));
    }

    private static CommandReplay Begin(LoopChannel cluster)
    {
        Checkpoint start = new BulkKeyOperations(cluster).BeginReplay(Source, flushes: false);
        var options = new ImportOptions(ExistingKeys.Refuse, SkipsUnsupported: false, OnlyDatabase: null);
        var replay = new CommandReplay(
            cluster, static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), 1 << 18, PrimarySlots.Everything,
            start, options, new ImportReport());
        replay.StartAt(start with { ReplicationId = "id" });
        return replay;
    }

    private static void Replay(CommandReplay replay, params string[] commands)
    {
        long offset = replay.Applied.Offset;
        foreach (string command in commands)
            replay.Add([.. command.Split(' ').Select(Encoding.UTF8.GetBytes)], ++offset);
        replay.Flush();
    }
}
