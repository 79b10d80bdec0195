using Microsoft.Extensions.Logging.Abstractions;
using Torc.Core.Healing;
using Torc.Platform.Settings;
using Torc.Services.Healing;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Services.Healing;

public sealed class CommandMachineCheckTests
{
    [Theory]
    [InlineData("[ \"$1 $2\" = '10.0.0.4 7379' ] && echo asking && echo gone", true, "confirmed it.")]
    [InlineData("true", false, "did not print 'gone'.")]
    [InlineData("echo not gone", false, "did not print 'gone'.")]
    [InlineData("echo gone; echo no token >&2; exit 1", false, "exited with status 1 and printed 'no token'.")]
    public async Task Only_exit_status_0_with_the_output_gone_confirms_a_lost_machine(string script, bool isGone, string evidence)
    {
        Requires.Unix();
        var check = new CommandMachineCheck($"f() {{ {script}; }}; f", NullLogger.Instance, CancellationToken.None);
        var inquiry = new MachineInquiry(SampleCluster.Node(4));

        (await check.Answer(inquiry)).ShouldBe(new MachineFinding(isGone, $"self-heal-command {evidence}"));

        inquiry.State.ShouldBe(isGone ? MachineState.Gone : MachineState.NotConfirmed);
    }

    [Fact]
    public async Task A_command_that_hangs_confirms_nothing()
    {
        Requires.Unix();
        var check = new CommandMachineCheck("echo gone; sleep 600; :", NullLogger.Instance, CancellationToken.None)
        {
            Timeout = TimeSpan.FromMilliseconds(50),
        };

        MachineFinding finding = await check.Answer(new MachineInquiry(SampleCluster.Node(4)));

        finding.ShouldBe(new MachineFinding(false, "the check timed out."));
    }

    [Fact]
    public async Task Canceling_a_check_stops_its_command()
    {
        Requires.Unix();
        var check = new CommandMachineCheck("sleep 100; echo gone; :", NullLogger.Instance, CancellationToken.None);
        var inquiry = new MachineInquiry(SampleCluster.Node(4));
        Task<MachineFinding> running = check.Answer(inquiry);

        inquiry.Revoke();

        (await running).ShouldBe(new MachineFinding(false, "the check was canceled."));
    }

    [Theory]
    [InlineData("self-heal-after-seconds=600", "self-healing needs a check of its machine")]
    [InlineData("self-heal-command=check self-heal-stateful-set=torc", "Set only one of them")]
    public void Self_healing_requires_exactly_one_kind_of_machine_check(string settings, string problem)
    {
        var options = settings.Split(' ')
            .Select(static setting => setting.Split('='))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);

        Should.Throw<SettingException>(() => SettingSources.Read(options, new Dictionary<string, string>(), null))
            .Message.ShouldContain(problem);
    }
}
