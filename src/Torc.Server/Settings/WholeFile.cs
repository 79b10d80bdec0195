namespace Torc.Server.Settings;

/// <summary>A file that people keep and that may hold secrets: it is replaced whole or not at all.</summary>
internal static class WholeFile
{
    /// <summary>It keeps its rights; a new one is for its owner alone. A link stays one.</summary>
    /// <exception cref="SettingException">It cannot be written.</exception>
    internal static void Replace(string path, ReadOnlySpan<byte> bytes)
    {
        bool isThere = File.Exists(path);
        string target = (isThere ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null) ?? Path.GetFullPath(path);
        string temporary = target + ".new";
        try
        {
            File.Delete(temporary); // one that is there would keep its own rights
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = isThere ? File.GetUnixFileMode(target) : UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using (var file = new FileStream(temporary, options))
            {
                file.Write(bytes);
                file.Flush(flushToDisk: true);
            }
            File.Move(temporary, target, overwrite: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            TryDelete(temporary);
            throw new SettingException($"{path} cannot be written: {error.Message}");
        }
    }

    private static void TryDelete(string file)
    {
        try
        {
            File.Delete(file);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The directory can't be written to: then there is none.
        }
    }
}
