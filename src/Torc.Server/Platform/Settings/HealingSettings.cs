using static Torc.Server.Platform.Settings.SettingTypes;

namespace Torc.Server.Platform.Settings;

/// <summary>
/// When a dead node is given up. The checks cannot be changed at run time, because CONFIG SET must not be a way to run
/// commands.
/// </summary>
public static class HealingSettings
{
    private const string Group = "Self-healing";

    public static readonly Setting<int> AfterSeconds = Number(Group, "self-heal-after-seconds", 0, 0, 30 * 86_400,
        "; 0: off",
        "How long a node must be down before the cluster replaces or removes it automatically. It also requires "
        + "self-heal-command or self-heal-stateful-set, to confirm that the node's machine is gone.")
        with
    { IsLive = true };

    public static readonly Setting<string> Command = Words(Group, "self-heal-command", "", "a command for /bin/sh",
        "Command that checks the machine of a node that is down. It is called with the node's host and peer port, "
        + "and must print 'gone' only if that machine will never run again.",
        static text => !text.Contains('\0', StringComparison.Ordinal))
        with
    { IsSecret = true, Printer = static value => value.Length == 0 ? "" : "(set)" };

    public static readonly Setting<string> StatefulSet = Words(Group, "self-heal-stateful-set", "", "a name",
        "Kubernetes StatefulSet that this node's pod belongs to. If no machine can mount a pod's volume any more, "
        + "self-healing deletes the volume claim and the pod, which then starts empty on another machine.",
        ScalingSettings.IsKubernetesName);

    public static IReadOnlyList<Setting> All { get; } = [AfterSeconds, Command, StatefulSet];
}
