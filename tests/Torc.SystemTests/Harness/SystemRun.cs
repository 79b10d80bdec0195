using System.Diagnostics;
using System.Runtime.CompilerServices;
using Torc.SystemTests.Networks;
using Xunit.Sdk;
using Xunit.v3;

// Tests run one at a time, because each starts several processes, and some measure memory and time. To save time,
// .ci/run splits them between two runners instead.
[assembly: Parallelization(Mode = ParallelMode.None)]

namespace Torc.SystemTests.Harness;

/// <summary>A privilege that a test requires, in addition to the tools that <c>.ci/setup</c> installs.</summary>
public enum Need
{
    Nothing,

    /// <summary>Permission to mount a small file system, for disk-full tests.</summary>
    Mount,

    /// <summary>Permission to mount a file system from a file, for power-loss tests.</summary>
    LoopDevice,

    /// <summary>Permission to create network namespaces and packet filters.</summary>
    Network,
}

/// <summary>
/// Decides whether system tests run. They run real processes and clients for minutes, so they are opt-in. Once they are
/// enabled, a missing tool fails a test instead of skipping it.
/// </summary>
internal static class SystemRun
{
    internal const string Variable = "TORC_SYSTEM_TESTS";

    private const string NotEnabled =
        "SKIPPED, NOT TESTED: real processes and real clients. Run .ci/setup once, then "
        + "TORC_SYSTEM_TESTS=1 dotnet test -c Release tests/Torc.SystemTests";

    private const string NoMount = "SKIPPED, NOT TESTED: needs the right to mount a tmpfs (root with CAP_SYS_ADMIN)";

    private const string NoLoopDevice = "SKIPPED, NOT TESTED: needs mkfs.ext4, and the right to mount a loop device";

    private const string NoNetwork = "SKIPPED, NOT TESTED: needs network namespaces and nftables (root with CAP_NET_ADMIN): ";

    private static readonly Lazy<string?> NetworkObstacle = new(TestNetwork.FindObstacle);
    private static readonly Lazy<bool> CanMount = new(TryMount);
    private static readonly Lazy<bool> HasLoopDevice = new(VolatileVolume.IsAvailable);

    internal static bool IsEnabled => Environment.GetEnvironmentVariable(Variable) == "1";

    /// <summary>Returns the reason to skip a test, or null if the test should run.</summary>
    internal static string? ReasonToSkip(Need need)
    {
        if (!IsEnabled)
            return NotEnabled;
        if (need == Need.Network)
            return NetworkObstacle.Value is { } obstacle ? NoNetwork + obstacle : null;
        if (need == Need.LoopDevice)
            return HasLoopDevice.Value ? null : NoLoopDevice;
        return need == Need.Mount && !CanMount.Value ? NoMount : null;
    }

    private static bool TryMount()
    {
        using var directory = new TemporaryDirectory();
        using Process? mount = Process.Start(
            new ProcessStartInfo("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", directory.Path])
            {
                RedirectStandardError = true
            });
        mount!.WaitForExit();
        if (mount.ExitCode != 0)
            return false;
        using Process? unmount = Process.Start("umount", [directory.Path]);
        unmount!.WaitForExit();
        return true;
    }
}

/// <summary>A test with real processes; see <see cref="SystemRun"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SystemFactAttribute : FactAttribute
{
    public SystemFactAttribute(
        Need need = Need.Nothing,
        [CallerFilePath] string? sourceFilePath = null,
        [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Skip = SystemRun.ReasonToSkip(need);
}

/// <summary>A test with real processes and parameters; see <see cref="SystemRun"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SystemTheoryAttribute : TheoryAttribute
{
    public SystemTheoryAttribute(
        Need need = Need.Nothing,
        [CallerFilePath] string? sourceFilePath = null,
        [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Skip = SystemRun.ReasonToSkip(need);
}
