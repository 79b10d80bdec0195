using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

public enum ChannelsChoice { None, All }

public enum HttpAuthChoice { Auto, Yes, No }

/// <summary>
/// The settings for ACL users and the audit log. The users themselves are not settings, because the cluster stores
/// them.
/// </summary>
public static class UserSettings
{
    private const string Group = "Users";

    public static readonly Setting<string> File = TextSetting(Group, "aclfile", "", "a file",
        "File with users in Redis's ACL format. Use the same content on all nodes. It applies until the cluster stores "
        + "its own users. ACL LOAD copies the file into the cluster, and ACL SAVE writes the cluster's users to the "
        + "file.", static _ => true)
        with
    { IsPath = true };
    public static readonly Setting<SwitchChoice> Rescue = Choice(Group, "acl-rescue", SwitchChoice.Off,
        "Recovery mode for lost passwords. The node knows only the default user, with all permissions and the password "
        + "requirepass, so that you can repair the cluster's users.", ("on", SwitchChoice.On),
        ("off", SwitchChoice.Off));
    public static readonly Setting<ChannelsChoice> DefaultChannels = Choice(Group, "acl-pubsub-default",
        ChannelsChoice.None, "Default channel permissions of users that are created through this node.",
        ("resetchannels", ChannelsChoice.None), ("allchannels", ChannelsChoice.All))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> AclLogLengthMax = Number(Group, "acllog-max-len", 128, 0, 10_000, "",
        "Maximum number of entries in ACL LOG. The oldest entry is dropped first.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<HttpAuthChoice> HttpAuth = Choice(Group, "http-auth", HttpAuthChoice.Auto,
        "Whether metrics and status over HTTP require a login. auto requires one if ACL rules require it of Redis "
        + "clients, and yes also if only requirepass does. Health checks never require one.",
        ("auto", HttpAuthChoice.Auto), ("yes", HttpAuthChoice.Yes), ("no", HttpAuthChoice.No))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<string> AuditLog = TextSetting(Group, "audit-log", "", "a file",
        "File that receives a JSON line for each administrative command and each denial. You can rotate it at any "
        + "time. Empty disables the audit log.", static _ => true)
        with
    { IsPath = true };

    public static IReadOnlyList<Setting> All { get; } = [File, Rescue, DefaultChannels, AclLogLengthMax, HttpAuth, AuditLog];
}
