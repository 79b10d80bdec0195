using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>
/// The settings for automatically replacing or removing a dead node. The checks that confirm the loss of its machine
/// cannot be changed at run time, because CONFIG SET must not be a way to run shell commands.
/// </summary>
public static class HealingSettings
{
    private const string Group = "Self-healing";

    public static readonly Setting<int> AfterSeconds = Number(Group, "self-heal-after-seconds", 0, 0, 30 * 86_400,
        "; 0: off",
        "How long a node must be down before the cluster replaces or removes it automatically. It also requires "
        + "self-heal-command or self-heal-stateful-set, to confirm that the node's machine is gone.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<string> Command = TextSetting(Group, "self-heal-command", "", "a command for /bin/sh",
        "Command that checks the machine of a node that is down. It is called with the node's host and peer port, "
        + "and must print 'gone' only if that machine will never run again.",
        static text => !text.Contains('\0', StringComparison.Ordinal))
        with
    { IsSecret = true, Printer = static value => value.Length == 0 ? "" : "(set)" };

    public static readonly Setting<string> StatefulSet = TextSetting(Group, "self-heal-stateful-set", "", "a name",
        "Kubernetes StatefulSet that this node's pod belongs to. If no machine can mount a pod's volume any more, "
        + "self-healing deletes the volume claim and the pod, which then starts empty on another machine.",
        ScalingSettings.IsKubernetesName);

    public static readonly Setting<int> VolumeGraceSeconds = Number(Group, "self-heal-volume-grace-seconds", 300, 0,
        86_400, "",
        "With self-heal-stateful-set, how long the Kubernetes Node of a local volume must stay missing before the "
        + "volume claim is deleted. This time follows self-heal-after-seconds, and lets a machine register again.");

    public static readonly Setting<SwitchChoice> MoveOnRackChange = Choice(Group, "move-on-rack-change",
        SwitchChoice.Off,
        "Whether a member that starts with a different rack moves to that rack, which redistributes replicas. With "
        + "off, it keeps the rack with which it joined.", ("on", SwitchChoice.On), ("off", SwitchChoice.Off));

    public static IReadOnlyList<Setting> All { get; } =
        [AfterSeconds, Command, StatefulSet, VolumeGraceSeconds, MoveOnRackChange];
}
