using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>
/// The sources of the keys for encryption at rest. They cannot be changed at run time, because CONFIG SET must not be a
/// way to run shell commands or to choose the key.
/// </summary>
public static class EncryptionSettings
{
    private const string Group = "Storage";

    public static readonly Setting<string> KeyFile = TextSetting(Group, "encryption-key-file", "", "a file",
        "File with the keys that encrypt the log, one per line, as printed by 'openssl rand -hex 32'. The first key "
        + "encrypts new files, and the others are used to read older files. Empty disables encryption.", HasNoNul)
        with
    { IsPath = true };
    public static readonly Setting<string> KeyCommand = TextSetting(Group, "encryption-key-command", "",
        "a command for /bin/sh",
        "Command that prints the encryption keys when the node starts, as an alternative to encryption-key-file.",
        HasNoNul)
        with
    { IsSecret = true, Printer = static value => value.Length == 0 ? "" : "(set)" };

    private static bool HasNoNul(string text) => !text.Contains('\0', StringComparison.Ordinal);
}
