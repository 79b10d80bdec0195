using System.Reflection;
using System.Runtime.Intrinsics.X86;

namespace Torc.Platform.Runtime;

internal static class BuildInfo
{
    internal static string Version { get; } =
        typeof(BuildInfo).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    /// <summary>Whether <c>dotnet run</c> skipped precompilation to save time. See Precompile.targets.</summary>
    internal static bool IsQuickBuild => AppContext.GetData("Torc.QuickBuild") is "true";

    /// <summary>
    /// Whether the node runs without profile-guided optimization: the CPU cannot run the precompiled code, which
    /// contains the recorded profile, and dynamic PGO is off.
    /// </summary>
    internal static bool RunsWithoutPgo =>
        X86Base.IsSupported && !Avx2.IsSupported && AppContext.GetData("System.Runtime.TieredPGO") is "false"
        && Environment.GetEnvironmentVariable("DOTNET_TieredPGO") != "1";
}
