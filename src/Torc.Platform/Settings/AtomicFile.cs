using Torc.Platform.Disks;

namespace Torc.Platform.Settings;

/// <summary>Atomically replaces a user-maintained file that may contain secrets, such as the settings file.</summary>
internal static class AtomicFile
{
    /// <summary>
    /// Replaces a file's contents. An existing file keeps its permissions, and a new file is accessible only to its
    /// owner. For a symbolic link, the target is replaced.
    /// </summary>
    /// <exception cref="SettingException">The file cannot be written.</exception>
    internal static void Replace(string path, ReadOnlySpan<byte> bytes)
    {
        bool exists = File.Exists(path);
        string target = (exists ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null) ?? Path.GetFullPath(path);
        try
        {
            UnixFileMode mode = DurableFile.OwnerOnly;
            if (exists && !OperatingSystem.IsWindows())
                mode = File.GetUnixFileMode(target);
            DurableFile.Replace(target, bytes, mode);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new SettingException($"{path} cannot be written: {error.Message}");
        }
    }
}
