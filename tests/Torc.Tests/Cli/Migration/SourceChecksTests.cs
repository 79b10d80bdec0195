using System.Net.Sockets;
using Torc.Cli.Client;
using Torc.Cli.Migration;
using Torc.Cli.Migration.Sources;
using Torc.Commands.Migration;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Migration;

public sealed class SourceChecksTests
{
    private const string Changed = "rdb_changes_since_last_save:9", Saved = "rdb_last_save_time:2";

    [Theory]
    [InlineData($"{Changed} cmdstat_incr:calls=6 cmdstat_get:calls=9", "accepted writes (INCR)")]
    [InlineData($"{Saved} cmdstat_del:calls=1", "accepted writes (DEL)")]
    [InlineData($"{Changed} cmdstat_xgroup|create:calls=1", "accepted writes (XGROUP CREATE)")]
    [InlineData($"{Changed} cmdstat_xgroup:calls=1", "accepted writes (XGROUP)")]
    [InlineData("run_id:other", "restarted or failed over")]
    [InlineData("cmdstat_brpop:calls=7", null)]
    [InlineData($"{Saved} cmdstat_incr:calls=6,failed_calls=1", null)]
    [InlineData($"{Changed} cmdstat_pfcount:calls=1", null)]
    [InlineData($"{Changed} role:slave cmdstat_del:calls=1", null)]
    public void Only_commands_that_change_data_count_as_writes(string later, string? expected)
    {
        const string earlier = "run_id:a rdb_changes_since_last_save:0 rdb_last_save_time:1 cmdstat_incr:calls=5";

        Counts($"{later} {earlier}").DescribeWritesSince(Counts(earlier)).ShouldBe(expected);
    }

    [Theory]
    [InlineData("rdb_changes_since_last_save:51", "accepted writes")]
    [InlineData($"{Changed} {Saved}", "accepted writes")]
    [InlineData(Changed, "accepted writes")]
    [InlineData("rdb_saves:1", "accepted writes")]
    [InlineData("rdb_saves:1 rdb_bgsave_in_progress:1", null)]
    [InlineData($"rdb_changes_since_last_save:0 {Saved}", null)]
    public void Without_command_statistics_writes_are_detected_from_the_change_counter(string later, string? expected)
    {
        const string earlier = "rdb_changes_since_last_save:50 rdb_last_save_time:1";

        Counts($"{later} {earlier}").DescribeWritesSince(Counts(earlier)).ShouldBe(expected);
    }

    [Theory]
    [InlineData("total_forks:1", 1, null)]
    [InlineData($"total_forks:1 {Changed}", 1, "accepted writes (BRPOP, SORT)")]
    [InlineData("total_forks:1 cmdstat_save:calls=1", 1, "accepted writes (BRPOP, SORT)")]
    [InlineData("total_forks:1 cmdstat_flushall:calls=1", 1, "accepted writes (BRPOP, FLUSHALL, SORT)")]
    [InlineData("total_forks:2", 1, "accepted writes (BRPOP, SORT)")]
    [InlineData("total_forks:1", 0, "accepted writes (BRPOP, SORT)")]
    public void Any_save_except_the_snapshot_for_the_import_may_hide_a_write(string later, int snapshots, string? expected)
    {
        WriteCounts counts = Counts($"{later} {Saved} cmdstat_brpop:calls=3 cmdstat_sort:calls=1", snapshots);

        counts.DescribeWritesSince(Counts("rdb_changes_since_last_save:50")).ShouldBe(expected);
    }

    [Theory]
    [InlineData(SocketError.TimedOut, int.MaxValue, false, "cannot be reached")]
    [InlineData(SocketError.HostNotFound, int.MaxValue, false, "cannot be reached")]
    [InlineData(SocketError.TimedOut, 2, false, "the source accepted writes")]
    [InlineData(SocketError.TimedOut, int.MaxValue, true, null)]
    [InlineData(SocketError.ConnectionRefused, int.MaxValue, false, null)]
    public void Only_a_refused_connection_means_that_the_source_was_shut_down(
        SocketError cause, int failures, bool allowsWrites, string? expected)
    {
        int calls = 0;
        var check = new SourceWriteCheck([Count], allowsWrites, retryPauseMs: 0);

        if (expected is null)
            Should.NotThrow(Run);
        else
            Should.Throw<MigrationException>(Run).Message.ShouldContain(expected);

        void Run() => check.Run("during the import", "Stop the clients");

        WriteCounts Count() => calls++ == 0 ? Counts("")
            : calls - 1 <= failures ? throw new ConnectFailedException("no connection", new SocketException((int)cause))
            : Counts(Changed);
    }

    [Theory]
    [InlineData(50_000, 55_000, true)]
    [InlineData(50_000, 49_500, true)]
    [InlineData(50_000, 57_000, false)]
    [InlineData(50_000, 48_000, false)]
    [InlineData(0, 500, false)]
    [InlineData(500, 0, false)]
    public void Replication_lag_excuses_only_a_slightly_later_expiry_time(long sourceMs, long torcMs, bool expected) =>
        new ExpiryDrift(lagMsMax: 5_000).TryExplain(sourceMs, torcMs).ShouldBe(expected);

    [Theory]
    [InlineData("redis://old", null)]
    [InlineData("redis://old/", null)]
    [InlineData("rediss://:p%2Fw@old:7000/0", 0U)]
    [InlineData("valkey://old/20", 20U)]
    public void A_url_may_end_in_a_database(string url, uint? database) =>
        SourceUrl.Parse(url).Database.ShouldBe(database);

    [Theory]
    [InlineData("redis://:secret@old/x")]
    [InlineData("redis://:secret@old/0/1")]
    [InlineData("redis://:secret@old?db=1")]
    public void An_invalid_url_path_is_refused_without_showing_the_password(string url) =>
        Should.Throw<SettingException>(() => SourceUrl.Parse(url)).Message.ShouldNotContain("secret");

    private static WriteCounts Counts(string fields, int snapshotsRead = 0) =>
        new(new InfoFields(fields.Replace(" ", "\r\n")), snapshotsRead);
}
