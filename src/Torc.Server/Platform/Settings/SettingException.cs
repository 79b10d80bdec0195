namespace Torc.Server.Platform.Settings;

/// <summary>An unusable configuration. Each mistake is one line that names the setting and says what to do.</summary>
public sealed class SettingException(string message) : Exception(message)
{
    internal static void ThrowIfAny(IReadOnlyList<string> mistakes)
    {
        if (mistakes is [string only])
            throw new SettingException(only);
        if (mistakes.Count > 1)
            throw new SettingException(
                $"{mistakes.Count} mistakes in the settings:\n  {string.Join("\n  ", mistakes)}");
    }
}
