using Torc.Base;

namespace Torc.Tests;

/// <summary>Skips the calling test on systems that lack something it needs.</summary>
internal static class Requires
{
    internal static void Linux() =>
        Assert.SkipWhen(PortableMode.IsOn, "needs Linux system calls or devices, which portable mode does not use");

    internal static void Unix() =>
        Assert.SkipWhen(OperatingSystem.IsWindows(), "needs a POSIX shell, or the paths, links and sockets of Unix");
}
