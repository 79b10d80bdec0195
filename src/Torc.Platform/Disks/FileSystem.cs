using Torc.Base;

namespace Torc.Platform.Disks;

/// <summary>Operations on paths that .NET lacks. Portable mode approximates the ones that use libc on Linux.</summary>
internal static class FileSystem
{
    private const int LinksFollowedMax = 40;

    /// <summary>Returns the volume that contains a directory.</summary>
    internal static DriveInfo DriveOf(string directory)
    {
        string path = Path.GetFullPath(directory);
        return path.StartsWith(@"\\", StringComparison.Ordinal)
            ? throw new IOException($"{path} is a network path. Use a path with a drive letter")
            : new DriveInfo(path);
    }

    /// <summary>The type of a directory's file system, such as <c>xfs</c>, or null if it is unknown.</summary>
    internal static string? FormatOf(string directory)
    {
        try
        {
            return DriveOf(directory).DriveFormat;
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return null;
        }
    }

    /// <summary>Whether a path is a Unix socket. A symbolic link is not followed.</summary>
    internal static bool IsSocket(string path)
    {
        if (!PortableMode.IsOn)
            return Libc.IsSocket(path);
        if (new FileInfo(path) is not { Exists: true, Length: 0, LinkTarget: null } file)
            return false;
        if (OperatingSystem.IsWindows())
            return file.Attributes.HasFlag(FileAttributes.ReparsePoint);
        try
        {
            PortableFile.OpenStream(path, FileMode.Open).Dispose();
            return false;
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            return FileErrors.IsSocket(error);
        }
    }

    /// <summary>
    /// Whether a path is this user's directory, closed to others, and not a symbolic link. Portable mode checks neither
    /// the owner nor the access control lists of Windows.
    /// </summary>
    internal static bool IsPrivateDirectory(string path)
    {
        const UnixFileMode groupAndOthers = (UnixFileMode)0b000_111_111;
        if (!PortableMode.IsOn)
            return Libc.IsPrivateDirectory(path);
        return new DirectoryInfo(path) is { Exists: true, LinkTarget: null } directory
            && (OperatingSystem.IsWindows() || (directory.UnixFileMode & groupAndOthers) == 0);
    }

    /// <summary>Resolves every symbolic link in a directory's path. Returns null if that fails.</summary>
    internal static string? RealPath(string directory) =>
        PortableMode.IsOn ? ResolveLinks(new DirectoryInfo(directory), LinksFollowedMax) : Libc.RealPath(directory);

    /// <summary>Creates a hard link to a file that no longer changes. Portable mode copies the file instead.</summary>
    internal static void LinkOrCopy(string from, string to)
    {
        if (PortableMode.IsOn)
            Copy(from, to);
        else if (Libc.Link(from, to) != 0)
            throw new IOException($"{to} cannot be created: {Libc.Describe(Libc.LastError)}");
    }

    /// <summary>Deletes a leftover file, and ignores a failure.</summary>
    internal static void TryDelete(string file)
    {
        try
        {
            File.Delete(file);
        }
        catch (Exception error) when (FileErrors.IsFileError(error))
        {
            // A leftover file only takes up space.
        }
    }

    private static void Copy(string from, string to)
    {
        using FileStream source = PortableFile.OpenStream(from, FileMode.Open);
        using FileStream target = PortableFile.OpenStream(to, FileMode.CreateNew);
        try
        {
            source.CopyTo(target);
        }
        catch (IOException)
        {
            TryDelete(to);
            throw;
        }
    }

    private static string? ResolveLinks(DirectoryInfo directory, int linksLeft)
    {
        if (directory.Parent is null)
            return directory.FullName;
        if (!directory.Exists || linksLeft == 0 || ResolveLinks(directory.Parent, linksLeft) is not { } parent)
            return null;
        return directory.LinkTarget is { } target
            ? ResolveLinks(new DirectoryInfo(Path.Combine(parent, target)), linksLeft - 1)
            : Path.Combine(parent, directory.Name);
    }
}
