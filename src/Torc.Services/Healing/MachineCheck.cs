using Torc.Core.Healing;
using Torc.Core.Maps;
using Torc.Platform.Settings;
using Torc.Services.Scaling;

namespace Torc.Services.Healing;

/// <summary>What a check found out about a machine.</summary>
/// <param name="IsGone">The machine will never run again.</param>
/// <param name="Evidence">The reason for the finding, which is logged.</param>
internal readonly record struct MachineFinding(bool IsGone, string Evidence);

/// <summary>
/// The base class of the self-healing checks of whether a node's machine is permanently lost. Each check runs on the
/// thread pool with a timeout, and its result is logged. A failed check never confirms a loss.
/// </summary>
internal abstract partial class MachineCheck(ILogger log, CancellationToken stopping) : IMachineCheck
{
    private const int EvidenceLengthMax = 300;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private string _logged = "";

    /// <summary>Whether the check itself restarts a lost node, at the same address and with an empty disk.</summary>
    public abstract bool RebuildsInPlace { get; }

    internal TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>The check that the settings select, or null.</summary>
    /// <exception cref="SettingException">The check cannot work.</exception>
    internal static MachineCheck? Of(SettingValues settings, ILogger log, CancellationToken stopping)
    {
        string command = settings.Get(HealingSettings.Command), set = settings.Get(HealingSettings.StatefulSet);
        if (command.Length > 0)
            return new CommandMachineCheck(command, log, stopping);
        if (set.Length == 0)
            return null;
        var api = KubernetesApi.Open(HealingSettings.StatefulSet, settings.Get(ScalingSettings.Kubeconfig));
        var grace = TimeSpan.FromSeconds(settings.Get(HealingSettings.VolumeGraceSeconds));
        return new KubernetesMachineCheck(new StatefulSetPods(set), api, grace, log, stopping);
    }

    public void Begin(MachineInquiry inquiry) => _ = Task.Run(() => Answer(inquiry));

    internal async Task<MachineFinding> Answer(MachineInquiry inquiry)
    {
        MachineFinding finding = await TryExamine(inquiry);
        string evidence = finding.Evidence.ReplaceLineEndings(" ");
        evidence = evidence[..Math.Min(evidence.Length, EvidenceLengthMax)];
        string entry = $"{inquiry.Node.Id} {evidence}";
        bool hasChanged = Interlocked.Exchange(ref _logged, entry) != entry;
        if (finding.IsGone)
            LogGone(log, inquiry.Node.Id, evidence);
        else if (hasChanged)
            LogNotConfirmed(log, inquiry.Node.Id, evidence);
        inquiry.Answer(finding.IsGone);
        return finding;
    }

    protected abstract Task<MachineFinding> Examine(NodeInfo node, CancellationToken cancelled);

    private async Task<MachineFinding> TryExamine(MachineInquiry inquiry)
    {
        try
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            timeout.CancelAfter(Timeout);
            Task<MachineFinding> running = Examine(inquiry.Node, timeout.Token);
            while (await Task.WhenAny(running, Task.Delay(PollInterval)) != running)
            {
                if (inquiry.IsRevoked)
                    await timeout.CancelAsync();
            }
            return await running;
        }
        catch (OperationCanceledException)
        {
            return new MachineFinding(false, inquiry.IsRevoked ? "the check was canceled." : "the check timed out.");
        }
        catch (Exception error)
        {
            return new MachineFinding(false, error.Message);
        }
    }

    [LoggerMessage(740, LogLevel.Warning, "self-healing: the machine of node {Node} is gone: {Evidence}")]
    private static partial void LogGone(ILogger log, ushort node, string evidence);

    [LoggerMessage(741, LogLevel.Warning, "self-healing: the machine of node {Node} may still exist: {Evidence}")]
    private static partial void LogNotConfirmed(ILogger log, ushort node, string evidence);
}
