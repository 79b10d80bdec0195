using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Runtime;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Runtime;

public sealed class LibcGuardTests
{
    [Fact]
    public void Libc_is_blocked_only_in_portable_mode()
    {
        if (PortableMode.IsOn)
            Should.Throw<PlatformNotSupportedException>(() => Libc.RealPath("/")).Message.ShouldContain("called libc");
        else
            Libc.RealPath("/").ShouldBe("/");
    }

    [Fact]
    public void Every_assembly_that_imports_libc_is_guarded() => Repository.CodeFiles
        .Where(static path => path.StartsWith("src/") && Repository.Read(path).Contains("\"libc\""))
        .Select(static path => path.Split('/')[1])
        .Distinct()
        .ShouldBe(LibcGuard.GuardedAssemblies.Select(static assembly => assembly.GetName().Name!), ignoreOrder: true);

    /// <summary>Runs before the first test, so that any test fails if it reaches libc in portable mode.</summary>
    [ModuleInitializer]
    internal static void GuardAllTests() => LibcGuard.Install(static _ => { });
}
