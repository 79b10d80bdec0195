using System.Reflection;
using System.Runtime.Intrinsics.X86;

namespace Torc.Server.Platform.Runtime;

internal static class BuildInfo
{
    internal static string Version { get; } =
        typeof(BuildInfo).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    /// <summary>The CPU cannot run the precompiled code, which holds the profile, and nothing measures another.</summary>
    internal static bool LacksProfile =>
        X86Base.IsSupported && !Avx2.IsSupported && AppContext.GetData("System.Runtime.TieredPGO") is "false"
        && Environment.GetEnvironmentVariable("DOTNET_TieredPGO") != "1";
}
