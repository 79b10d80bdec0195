using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests the build step that creates torc.exe on Windows, with the executable format of this system.</summary>
[Trait(Nightly.Trait, Nightly.Packaging)]
public sealed class LauncherTests
{
    [SystemFact]
    public void The_launcher_runs_the_Release_build_with_unchanged_arguments()
    {
        const string argument = """>secret &* {"a":"b c"} %PATH%""";
        string launcher = Path.Combine(AppContext.BaseDirectory, "launcher.exe"); // in the checkout, as torc.exe is
        File.Delete(launcher);
        Tool.Compile("msbuild", Checkout.Sub("src/Torc.Server"), "-nodeReuse:false", "-t:CreateLauncher",
            "-p:Configuration=Release", $"-p:Launcher={launcher}").ShouldSucceed();
        using var cluster = TorcCluster.Start(1);

        Tool.Run(launcher, "cli", "--node", cluster.HostsAndPorts, "set", "k", argument).ShouldSucceed();

        using RespClient client = cluster[0].Connect();
        client.Text("GET", "k").ShouldBe(argument);
    }
}
