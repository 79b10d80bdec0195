using Torc.Core.Scaling;
using Torc.Hosting.Shards;
using Torc.Platform.Settings;
using Torc.Services.Scaling;
using Torc.Storage;

namespace Torc.Tests.Services.Scaling;

public sealed class ProvisionerTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("torc-provisioner-");

    private string ArgumentsFile => Path.Combine(_directory.FullName, "said");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_command_gets_each_call_as_its_arguments_and_prints_the_new_nodes()
    {
        Requires.Unix();
        string command = Script($"printf '[%s]' \"$@\" >> {ArgumentsFile}; echo working >&2; printf 'DB4:7379\\n\\n db5:7379'") + " 'its own'";

        (await Call(new CommandProvisioner(command), wanted: 2)).Started.ShouldBe(["db4:7379", "db5:7379"]);
        (await Call(new CommandProvisioner(command), wanted: 0, "db4:7379", "two words $HOME")).Failure.ShouldBeNull();

        File.ReadAllText(ArgumentsFile).ShouldBe("[its own][add][order-1][2][db1:7379,db2:7379][its own][remove][db4:7379][two words $HOME]");
    }

    [Theory]
    [InlineData("echo first >&2; echo no quota >&2; exit 3", "autoscale-command exited with status 3 and printed 'no quota'.")]
    [InlineData(
        "echo db4:7379; echo token=hidden",
        "line 2 of the output of autoscale-command is not host:port. The command must print only the peer addresses "
        + "of the new nodes, and send everything else to standard error.")]
    public async Task A_failed_command_is_reported_without_its_standard_output(string script, string failure)
    {
        Requires.Unix();
        (await Call(new CommandProvisioner(Script(script)), wanted: 1)).Failure.ShouldBe(failure);
    }

    [Fact]
    public async Task A_command_that_hangs_times_out()
    {
        Requires.Unix();
        (await Call(new CommandProvisioner(Script("sleep 600")) { CallTimeout = TimeSpan.FromMilliseconds(50) }, wanted: 1)).Failure.ShouldBe("it timed out.");
    }

    [Fact]
    public async Task Canceling_a_node_removal_stops_its_command()
    {
        Requires.Unix();
        var call = new ProvisionerCall("order-1", 0, ["db4:7379"], ["db1:7379"]);
        Task running = new CommandProvisioner(Script("sleep 300")).Complete(call);
        call.Revoke();
        await running;
        call.Outcome!.Failure.ShouldNotBeNull().ShouldStartWith("it was canceled");
    }

    [Fact]
    public async Task The_process_provisioner_reports_that_torc_dev_is_no_longer_running()
    {
        Requires.Unix();
        (await Call(new ProcessProvisioner(ArgumentsFile), wanted: 1)).Failure!.ShouldContain("is no longer running");
    }

    [Theory]
    [InlineData("autoscale-command")]
    [InlineData("autoscale-stateful-set")]
    [InlineData("autoscale-kubeconfig")]
    [InlineData("autoscale-socket")]
    public void Provisioner_settings_cannot_be_changed_at_run_time(string setting) =>
        new LiveSettings(Settings(), static () => Settings()).Configure([KeyValuePair.Create(setting, "true")])!.ShouldContain("immutable");

    [Fact]
    public void At_most_one_provisioner_may_be_configured()
    {
        Provisioner.Of(Settings()).ShouldBeNull();
        Provisioner.Of(Settings("autoscale-command", "true"))!.Name.ShouldBe("command");
        ScalingSettings.Command.Show("true").ShouldBe("(set)");
        Should.Throw<SettingException>(
            () => Provisioner.Of(Settings("autoscale-command", "true", "autoscale-socket", ArgumentsFile)))
            .Message.ShouldEndWith("Set only one of them.");
    }

    [Theory]
    [InlineData("log", "noeviction", 0.1, 0.4)]
    [InlineData("memory", "noeviction", 0.3, 0)]
    [InlineData("memory", "allkeys-lru", 0, 0)]
    public void Memory_and_disk_usage_count_only_data_that_more_nodes_would_spread_out(string storage, string policy, double memory, double disk)
    {
        var totals = new StorageTotals { Shards = [new StoreStatistics { LiveBytes = 200, DirectoryBytes = 100, DiskBytes = 900, MemoryBytesMax = 1_000 }] };
        NodeLoad load = ScalingHost.SizesOf(
            Settings("storage", storage, "maxmemory-policy", policy), totals, residentBytes: 5_000,
            storage == "log" ? 100 : null);
        (load.MemoryFill, load.DiskFill).ShouldBe((memory, disk));
    }

    private static SettingValues Settings(params string[] given) =>
        SettingSources.Read(given.Chunk(2).ToDictionary(static pair => pair[0], static pair => pair[1]), new Dictionary<string, string>(), null);

    private string Script(string text)
    {
        string path = Path.Combine(_directory.FullName, "nodes.sh");
        File.WriteAllText(path, text);
        return $"sh {path}";
    }

    private static async Task<ProvisionerOutcome> Call(Provisioner provisioner, int wanted, params string[] toRemove)
    {
        var call = new ProvisionerCall("order-1", wanted, toRemove, ["db1:7379", "db2:7379"]);
        await provisioner.Complete(call);
        return call.Outcome!;
    }
}
