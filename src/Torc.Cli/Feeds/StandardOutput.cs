using Microsoft.Win32.SafeHandles;
using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Runtime;

namespace Torc.Cli.Feeds;

/// <summary>Standard output for a command that must know whether its lines were written.</summary>
internal static class StandardOutput
{
    private const int Descriptor = 1;

    /// <summary>
    /// Returns a <see cref="FileStream"/> for a pipe or terminal, because the console's stream ignores a closed pipe.
    /// Returns the console's stream for a file, because a FileStream ignores the offset that it shares with other
    /// writers. The opposite choices could lose lines.
    /// </summary>
    internal static Stream Open()
    {
        FileStream stream = OpenAsFile();
        if (!stream.CanSeek)
            return stream;
        stream.Dispose();
        return Console.OpenStandardOutput();
    }

    /// <summary>Syncs the output to disk if it is a file. Does nothing for a pipe or a terminal.</summary>
    internal static void Sync()
    {
        if (PortableMode.IsOn)
        {
            using FileStream stream = OpenAsFile();
            stream.Flush(flushToDisk: stream.CanSeek);
            return;
        }
        int error = Libc.Sync(Descriptor) == 0 ? 0 : Libc.LastError;
        if (error is not (0 or Libc.InvalidArgument or Libc.NotSupported))
            throw new IOException($"sync of the output failed: {Libc.Describe(error)}");
    }

    private static FileStream OpenAsFile()
    {
        nint handle = OperatingSystem.IsWindows() ? WindowsConsole.OutputHandle : Descriptor;
        return new FileStream(new SafeFileHandle(handle, ownsHandle: false), FileAccess.Write, bufferSize: 0);
    }
}
