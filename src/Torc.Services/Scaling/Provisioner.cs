using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Platform.Settings;

namespace Torc.Services.Scaling;

/// <summary>A provisioning request failed. The message is for the operator, and is stored in the cluster map.</summary>
internal sealed class ProvisionerException(string message) : Exception(message);

/// <summary>
/// Runs the autoscaler's requests to start or stop nodes on the thread pool, each with a timeout. An exception fails
/// the request, but never stops the node.
/// </summary>
internal abstract class Provisioner : IProvisioner
{
    private const int FailureLengthMax = 300;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public abstract string Name { get; }

    internal TimeSpan CallTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Cancels the calls in progress when the node stops.</summary>
    internal CancellationToken Stopping { get; set; }

    /// <summary>Creates the provisioner that the settings select, or returns null if there is none.</summary>
    /// <exception cref="SettingException">
    /// The settings select several provisioners, or one that cannot work.
    /// </exception>
    internal static Provisioner? Of(SettingValues settings)
    {
        Setting<string>[] named =
            [.. new[] { ScalingSettings.Command, ScalingSettings.StatefulSet, ScalingSettings.Socket }
            .Where(setting => settings.Get(setting).Length > 0)];
        if (named.Length > 1)
            throw new SettingException(
                $"{string.Join(" and ", named.Select(setting => $"{setting.Name} ({settings.SourceOf(setting)})"))} "
                + "each select a provisioner. Set only one of them.");
        return named.Length == 0 ? null
            : named[0] == ScalingSettings.Command ? new CommandProvisioner(settings.Get(ScalingSettings.Command))
            : named[0] == ScalingSettings.Socket ? new ProcessProvisioner(settings.Get(ScalingSettings.Socket))
            : KubernetesProvisioner.Open(settings.Get(ScalingSettings.StatefulSet), settings.Get(ScalingSettings.Kubeconfig));
    }

    public virtual bool CanRelease(string address, IReadOnlyList<NodeInfo> staying) => true;

    public void Begin(ProvisionerCall call) => _ = Task.Run(() => Complete(call));

    internal async Task Complete(ProvisionerCall call)
    {
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
            timeout.CancelAfter(CallTimeout);
            Task<IReadOnlyList<string>> running = Run(call, timeout.Token);
            while (await Task.WhenAny(running, Task.Delay(PollInterval)) != running)
            {
                // A call is revoked when this node loses contact with the consensus voters, because another member may
                // then take over autoscaling.
                if (call.IsRevoked)
                    await timeout.CancelAsync();
            }
            call.Succeed(await running);
        }
        catch (OperationCanceledException)
        {
            call.Fail(call.IsRevoked ? "it was canceled because the voters were unreachable." : "it timed out.");
        }
        catch (Exception error)
        {
            string message = error.Message.ReplaceLineEndings(" ");
            call.Fail(message[..Math.Min(message.Length, FailureLengthMax)]);
        }
    }

    /// <summary>
    /// Starts or stops nodes. Returns the peer addresses of the new nodes, or an empty list for a removal.
    /// </summary>
    protected abstract Task<IReadOnlyList<string>> Run(ProvisionerCall call, CancellationToken cancelled);

    /// <summary>Formats a call as arguments for an external program.</summary>
    protected static string[] ArgumentsOf(ProvisionerCall call) =>
        call.NodesToAdd > 0 ? ["add", call.OrderId, $"{call.NodesToAdd}", string.Join(',', call.Members)] : ["remove", .. call.AddressesToRemove];
}
