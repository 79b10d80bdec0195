using Torc.Platform.Disks;

namespace Torc.Cli.Migration.Sources;

/// <summary>Creates temporary files that are unlinked at once, so that no crash leaves them behind.</summary>
internal static class ScratchFile
{
    internal static FileStream Create(string directory)
    {
        string path = Path.Combine(directory, $"torc-import-{Guid.NewGuid():N}");
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = DurableFile.OwnerOnly;
        var file = new FileStream(path, options);
        File.Delete(path);
        return file;
    }
}
