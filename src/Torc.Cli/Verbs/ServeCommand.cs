using System.CommandLine;
using Torc.Cli.Serve;

namespace Torc.Cli.Verbs;

/// <summary><c>torc serve</c>: runs one node until it is shut down.</summary>
internal static class ServeCommand
{
    internal static Command Make()
    {
        var command = new Command("serve",
            "Run one node. Without --first-nodes or --seeds, it forms a single-node cluster.");
        var settings = new SettingOptions(command);
        var stopOnStdinClose = new Option<bool>(ServerProcess.StopOnStdinCloseOption) { Hidden = true };
        command.Add(stopOnStdinClose);
        command.SetAction((parsed, _) => ServerProcess.Run(settings.Read(parsed), () => settings.Read(parsed), parsed.GetValue(stopOnStdinClose)));
        return command;
    }
}
