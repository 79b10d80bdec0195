using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests that a node reloads its settings file on SIGHUP, and keeps running if the file is invalid.</summary>
public sealed class ReloadTests
{
    [SystemFact]
    public void Reload_applies_live_settings_and_survives_an_invalid_file()
    {
        using var root = new TemporaryDirectory();
        string file = root.Sub("torc.conf");
        File.WriteAllText(file, "maxclients = 50 # few\nrack = here\n");
        using TorcCluster cluster = TorcCluster.Start(1, $"--config={file}");
        TorcProcess node = cluster[0].Process;
        using RespClient client = cluster[0].Connect();

        File.WriteAllText(file, "maxclients = 60\nrack = there\n");
        node.Signal(Signals.HangUp);
        Wait.Until("the warning that a setting needs a restart",
            () => node.Errors.Contains("rack (", StringComparison.Ordinal), null, () => node.Errors);
        MaxClients(client).ShouldBe("60");

        File.WriteAllText(file, "maxclients = many\n");
        node.Signal(Signals.HangUp);
        Wait.Until("the error to be logged",
            () => node.Errors.Contains("nothing was changed: maxclients", StringComparison.Ordinal),
            null, () => node.Errors);
        MaxClients(client).ShouldBe("60");
        cluster[0].StopCleanly();
    }

    private static string? MaxClients(RespClient client) => RespClient.TextOf(client.Call("CONFIG", "GET", "maxclients").Items[1]);
}
