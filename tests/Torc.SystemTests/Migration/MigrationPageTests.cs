using Torc.SystemTests.Harness;
using Torc.SystemTests.Pages;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>
/// Runs the commands of docs/operations/migrating.md, from the first import to the export back to Redis.
/// <see cref="PageTerminal.Verify"/> compares each command's output with the page.
/// </summary>
public sealed class MigrationPageTests
{
    [SystemFact]
    public void The_guide_moves_a_server_to_torc_and_back()
    {
        using var source = new RedisServer(Transfer.SourceOptions);
        using RespClient redis = source.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=16");
        using var terminal = new PageTerminal(cluster[0]);
        terminal.Alias("7000", $"{source.Port}");
        redis.Text("EVAL", "for i = 1, 1000 do redis.call('set', 'key:' .. i, i, 'ex', 9000) end", "0");
        terminal.Run("redis-cli -p 7000 --rdb dump.rdb");

        terminal.Verify("migrating.md", "torc import dump.rdb");
        terminal.Verify("migrating.md", "torc import dump.rdb --verify");
        TorcProcess import = terminal.Start("migrating.md", "torc import redis:", "following", @"lag \d+");
        redis.Text("RPUSH", "late", "arrival");
        Transfer.CutOver(import).ShouldMatch("(?s)no differences.*The import is complete");
        terminal.Verify("migrating.md", "torc export");

        Transfer.ShouldLoad(RedisBuild.Debian, $"{terminal.Folder}/back.rdb", ServerContents.Of(source.Port));
    }
}
