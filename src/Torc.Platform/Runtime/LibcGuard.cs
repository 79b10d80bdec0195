using System.Reflection;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Platform.Runtime;

/// <summary>
/// Blocks Torc's libc imports in portable mode. Otherwise an overlooked call would pass the tests on Linux, and would
/// run on macOS with Linux's constants, which have other meanings there.
/// </summary>
internal static class LibcGuard
{
    private static int _isInstalled;

    /// <summary>The only assemblies that may import libc.</summary>
    internal static Assembly[] GuardedAssemblies => [typeof(LibcGuard).Assembly, typeof(IDisk).Assembly];

    /// <summary>Call it at startup, because the runtime resolves each import only once. The first call wins.</summary>
    /// <param name="report">Receives the error message before the blocked call throws.</param>
    internal static void Install(Action<string> report)
    {
        if (!PortableMode.IsOn || Interlocked.Exchange(ref _isInstalled, 1) != 0)
            return;
        foreach (Assembly assembly in GuardedAssemblies)
            NativeLibrary.SetDllImportResolver(assembly, Resolve);

        nint Resolve(string library, Assembly caller, DllImportSearchPath? searchPath)
        {
            if (library != "libc")
                return 0;
            string message = $"{caller.GetName().Name} called libc in portable mode. This is a bug in Torc.";
            report(message);
            throw new PlatformNotSupportedException(message);
        }
    }
}
