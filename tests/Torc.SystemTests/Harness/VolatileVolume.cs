using System.Runtime.InteropServices;

namespace Torc.SystemTests.Harness;

/// <summary>
/// An ext4 file system in a file, which can lose everything that has not been synced. Requires
/// <see cref="Need.LoopDevice"/>.
/// </summary>
internal sealed partial class VolatileVolume : IDisposable
{
    // The request EXT4_IOC_SHUTDOWN, and its flag to write neither cached data nor the file system's own journal.
    private const uint Shutdown = 0x8004_587D, WithoutFlush = 2;

    private readonly TemporaryDirectory _directory = new();

    internal VolatileVolume(long bytes)
    {
        using (FileStream image = File.Create(Image))
            image.SetLength(bytes);
        Directory.CreateDirectory(Root);
        Tool.Run("mkfs.ext4", "-q", Image).ShouldSucceed();
        Mount();
    }

    private string Image => _directory.Sub("image");

    private string Root => _directory.Sub("root");

    /// <summary>Whether this process may create and mount such a volume.</summary>
    internal static bool IsAvailable()
    {
        try
        {
            new VolatileVolume(8 << 20).Dispose();
            return true;
        }
        catch (Exception error) when (error is ShouldAssertException or FileNotFoundException)
        {
            return false;
        }
    }

    /// <summary>Returns the full path of an entry in the file system.</summary>
    internal string Sub(string name) => Path.Combine(Root, name);

    /// <summary>Discards the cached writes, as a power loss does. No file may be open.</summary>
    internal void LosePower()
    {
        using (var file = File.OpenHandle(Sub("handle"), FileMode.OpenOrCreate, FileAccess.Write))
            Control(file, Shutdown, WithoutFlush).ShouldBe(0);
        Tool.Run("umount", Root).ShouldSucceed();
        Mount();
    }

    public void Dispose()
    {
        Tool.Run("umount", "-l", Root);
        _directory.Dispose();
    }

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(SafeHandle file, nuint request, in uint flags);

    private void Mount() => Tool.Run("mount", "-o", "loop", Image, Root).ShouldSucceed();
}
