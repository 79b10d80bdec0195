using Torc.Hosting;
using Torc.Node;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

/// <summary>Tests that the defaults and values which Torc shows are the ones that it uses.</summary>
public sealed class EffectiveDefaultTests
{
    private static readonly Dictionary<string, string> None = [];

    [Fact]
    public void Writing_the_documented_default_of_a_setting_changes_nothing()
    {
        string expected = Effect(Read());

        foreach (Setting setting in SettingTable.All.Where(static setting => setting.Default.Length > 0))
            Effect(Read((setting.Name, setting.Default))).ShouldBe(expected, setting.Name);
    }

    [Theory]
    [InlineData("0", 1L << 30)]
    [InlineData("100mb", 200L << 20)]
    [InlineData("1mb", 64L << 20)]
    public void The_query_buffer_limit_follows_the_argument_size_and_is_reported(string argumentSize, long limit)
    {
        var live = new LiveSettings(Read(("proto-max-bulk-len", "2mb")), static () => Read());

        live.Configure([KeyValuePair.Create("proto-max-bulk-len", argumentSize)]).ShouldBeNull();

        NodeConfiguration.ConfigValues(live.Current, clusterPort: 0, new Dictionary<Setting, object>())
            ["client-query-buffer-limit"].ShouldBe($"{limit}");
    }

    [Theory]
    [InlineData("0", "3000", 3_000, 3_000)]
    [InlineData("0", "9000", 9_000, 9_000)]
    [InlineData("100", "3000", 100, 3_000)]
    [InlineData("5000", "3000", 5_000, 5_000)]
    public void The_read_timeout_never_shortens_the_operation_timeout(
        string read, string write, int readMs, int operationMs)
    {
        NodeOptions options = NodeConfiguration.Options(Read(("read-timeout-ms", read), ("write-timeout-ms", write)));

        (options.ReadTimeoutMs ?? options.OperationTimeoutMs, options.OperationTimeoutMs)
            .ShouldBe((readMs, operationMs));
    }

    private static SettingValues Read(params (string Name, string Value)[] options) =>
        SettingSources.Read(options.ToDictionary(), None, null);

    private static string Effect(SettingValues settings) => string.Join(
        '\n', NodeConfiguration.Options(settings), NodeConfiguration.Limits(settings),
        NodeConfiguration.Storage(settings, segmentBytes: 1 << 20, shard: 0, shards: 1));
}
