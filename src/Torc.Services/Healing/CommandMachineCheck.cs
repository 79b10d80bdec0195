using System.Globalization;
using Torc.Core.Maps;
using Torc.Platform.Settings;
using Torc.Services.Scaling;

namespace Torc.Services.Healing;

/// <summary>
/// Runs an operator-supplied command to check whether a node's machine is permanently lost. The command must print
/// "gone", because a buggy script often exits successfully.
/// </summary>
internal sealed class CommandMachineCheck(string command, ILogger log, CancellationToken stopping)
    : MachineCheck(log, stopping)
{
    private const string Confirmation = "gone";

    /// <summary>False, because this check does not restart the lost node with an empty disk.</summary>
    public override bool RebuildsInPlace => false;

    protected override async Task<MachineFinding> Examine(NodeInfo node, CancellationToken cancelled)
    {
        if (!HostAndPort.TryParse(node.PeerAddress, out HostAndPort address))
            return new MachineFinding(false, $"its address '{node.PeerAddress}' is not host:port.");
        string name = HealingSettings.Command.Name;
        string[] arguments = [address.Host, address.Port.ToString(CultureInfo.InvariantCulture)];
        return await OperatorCommand.Run(name, command, arguments, cancelled) is [.., Confirmation]
            ? new MachineFinding(true, $"{name} confirmed it.")
            : new MachineFinding(false, $"{name} did not print '{Confirmation}'.");
    }
}
