namespace Torc.Server.Platform.Settings;

/// <summary>An unusable configuration. Each mistake is one line that names the setting and says what to do.</summary>
public sealed class SettingException(string message) : Exception(message)
{
    /// <summary>The setting may be right, as with a port that is still in use, so a restart may help.</summary>
    internal bool IsTransient { get; init; }

    internal static void ThrowIfAny(IReadOnlyList<string> mistakes)
    {
        if (mistakes is [string only])
            throw new SettingException(only);
        if (mistakes.Count > 1)
            throw new SettingException(
                $"{mistakes.Count} mistakes in the settings:\n  {string.Join("\n  ", mistakes)}");
    }
}
