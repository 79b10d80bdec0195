using Torc.Core.Scaling;
using Torc.Platform.Settings;

namespace Torc.Services.Scaling;

/// <summary>Starts and stops nodes with the operator's command.</summary>
internal sealed class CommandProvisioner(string command) : Provisioner
{
    public override string Name => "command";

    protected override async Task<IReadOnlyList<string>> Run(ProvisionerCall call, CancellationToken cancelled)
    {
        string[] lines = await OperatorCommand.Run(ScalingSettings.Command.Name, command, ArgumentsOf(call), cancelled);
        return call.NodesToAdd == 0 ? [] : [.. lines.Select(ParseAddress)];
    }

    private static string ParseAddress(string line, int index) => HostAndPort.TryParse(line, out HostAndPort address)
        ? address.ToString()
        : throw new ProvisionerException(
            $"line {index + 1} of the output of {ScalingSettings.Command.Name} is not host:port. The command must "
            + "print only the peer addresses of the new nodes, and send everything else to standard error.");
}
