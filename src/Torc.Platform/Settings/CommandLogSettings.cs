using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>The logs of large requests and replies. They are off by default, as they examine every command.</summary>
public static class CommandLogSettings
{
    private const string Group = "Command logs";

    public static readonly Setting<int> RequestBytes = MutableNumber("commandlog-request-larger-than", -1, -1, int.MaxValue,
        " bytes; -1: off", "Commands whose arguments have at least this size are recorded for COMMANDLOG.");

    public static readonly Setting<int> RequestLogLength = MutableNumber("commandlog-large-request-max-len", 128, 0, 100_000,
        "", "Maximum number of entries in the log of large requests. The oldest entry is dropped first.");

    public static readonly Setting<int> ReplyBytes = MutableNumber("commandlog-reply-larger-than", -1, -1, int.MaxValue,
        " bytes; -1: off", "Commands whose reply has at least this size are recorded for COMMANDLOG.");

    public static readonly Setting<int> ReplyLogLength = MutableNumber("commandlog-large-reply-max-len", 128, 0, 100_000,
        "", "Maximum number of entries in the log of large replies. The oldest entry is dropped first.");

    internal static IEnumerable<Setting> All => [RequestBytes, RequestLogLength, ReplyBytes, ReplyLogLength];

    private static Setting<int> MutableNumber(string name, int defaultValue, int min, int max, string unit, string meaning) =>
        Number(Group, name, defaultValue, min, max, unit, meaning) with { IsRuntimeMutable = true };
}
