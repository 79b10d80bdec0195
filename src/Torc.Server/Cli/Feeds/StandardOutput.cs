using Microsoft.Win32.SafeHandles;
using Torc.Server.Platform.Disks;

namespace Torc.Server.Cli.Feeds;

/// <summary>Standard output for a command that must know whether its lines were written.</summary>
internal static class StandardOutput
{
    private const int Descriptor = 1;

    /// <summary>
    /// The console's stream ignores a closed pipe, and a <see cref="FileStream"/> ignores the offset that other writers
    /// of a file share, so each is used where the other would lose lines.
    /// </summary>
    internal static Stream Open()
    {
        var stream = new FileStream(new SafeFileHandle(Descriptor, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        if (!stream.CanSeek)
            return stream;
        stream.Dispose();
        return Console.OpenStandardOutput();
    }

    /// <summary>Does nothing for a pipe or a terminal.</summary>
    internal static void Sync()
    {
        int error = Libc.Sync(Descriptor) == 0 ? 0 : Libc.LastError;
        if (error is not (0 or Libc.InvalidArgument or Libc.NotSupported))
            throw new IOException($"sync of the output failed: {Libc.Describe(error)}");
    }
}
