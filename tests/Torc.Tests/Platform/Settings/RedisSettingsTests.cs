using Torc.Commands;
using Torc.Hosting;
using Torc.Hosting.Clients;
using Torc.Hosting.Shards;
using Torc.Platform.Settings;
using Torc.Scripts;

namespace Torc.Tests.Platform.Settings;

/// <summary>Tests CONFIG SET with the Redis parameters that applications commonly set at startup.</summary>
public sealed class RedisSettingsTests
{
    private readonly LiveSettings _live = new(
        SettingSources.Read(
            new Dictionary<string, string> { ["cluster-secret"] = "the secret of this test" },
            new Dictionary<string, string>(), null),
            static () => throw new NotSupportedException());

    private readonly ProcessEnvironment _process;

    public RedisSettingsTests() => _process = new ProcessEnvironment(
        _live, clusterPort: 0, new ClientRegistry(), static () => new StorageTotals { Shards = [] });

    [Theory]
    [InlineData("min-replicas-to-write", "0", null)]
    [InlineData("MIN-REPLICAS-TO-WRITE", "1", "in Torc it is '0', because the write consistency level decides")]
    [InlineData("appendfsync", "everysec", "in Torc it is 'always', because it is derived from Torc's own settings")]
    [InlineData("daemonize", "yes", "immutable")]
    [InlineData("enable-debug-command", "yes", "immutable")]
    [InlineData("enable-debug-command", "no", null)]
    [InlineData("hz", "10", "Unknown option")]
    public void Changing_an_unsupported_Redis_parameter_is_refused_with_a_reason(string name, string value, string? problem)
    {
        if (problem is null)
            Set((name, value)).ShouldBeNull();
        else
            Set((name, value))!.ShouldContain(problem);
    }

    /// <summary>
    /// CONFIG GET shows a placeholder for the cluster secret. Setting that placeholder must not replace the secret.
    /// </summary>
    [Fact]
    public void Every_value_from_CONFIG_GET_is_accepted_by_CONFIG_SET()
    {
        foreach ((string name, string value) in _process.Configuration)
            Set((name, value)).ShouldBeNull(name);
        _live.Current.Get(SettingTable.ClusterSecret).ShouldBe("the secret of this test");
    }

    [Theory]
    [InlineData("verbose", "debug", "verbose")]
    [InlineData("notice", "info", "notice")]
    [InlineData("warning", "warning", "warning")]
    public void The_log_level_can_be_set_with_its_Redis_name_and_values(string given, string torcLevel, string shown)
    {
        Set(("loglevel", given)).ShouldBeNull();
        _process.Configuration["log-level"].ShouldBe(torcLevel);
        _process.Configuration["loglevel"].ShouldBe(shown);
    }

    [Fact]
    public void Script_limits_apply_at_run_time_and_are_shown_under_their_Redis_names()
    {
        _process.Configuration["lua-time-limit"].ShouldBe("0");
        Set(("script-time-max-ms", "20000"), ("script-memory-max", "100mb"), ("lua-time-limit", "10")).ShouldBeNull();
        _process.Configuration["lua-time-limit"].ShouldBe("10");
        _process.Configuration["busy-reply-threshold"].ShouldBe("10");
        NodeConfiguration.Options(_live.Current).Commands.BusyThresholdMs.ShouldBe(10);
        NodeConfiguration.Options(_live.Current).Scripts
            .ShouldBe(new ScriptLimits { StepsMax = 20_000L * ScriptLimits.StepsPerMs, MemoryBytesMax = 100 << 20 });
    }

    [Fact]
    public void A_duplicate_parameter_is_refused() =>
        Set(("maxmemory", "1"), ("maxmemory", "2"))!.ShouldContain("duplicate");

    private string? Set(params (string Name, string Value)[] settings) =>
        _process.Configure([.. settings.Select(static setting => KeyValuePair.Create(setting.Name, setting.Value))]);
}
