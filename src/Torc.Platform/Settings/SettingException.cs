namespace Torc.Platform.Settings;

/// <summary>An unusable configuration. Each mistake is one line that names the setting and says what to do.</summary>
public sealed class SettingException(string message) : Exception(message)
{
    /// <summary>
    /// Whether the failure may be temporary, such as a port that is still in use, so that a restart may succeed with
    /// the same settings.
    /// </summary>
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
