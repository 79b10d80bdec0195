namespace Torc.Base;

/// <summary>
/// Chooses between Linux system calls and portable .NET APIs for files, sockets, clocks and memory. The portable code
/// is for development: it is slower, and it cannot sync a directory or reliably detect a failed sync.
/// </summary>
public static class PortableMode
{
    /// <summary>Set this environment variable to 1 to test the portable code on Linux.</summary>
    public const string Variable = "TORC_FORCE_PORTABLE";

    /// <summary>The JIT compiler treats this field as a constant, and removes the branch that is not taken.</summary>
    public static readonly bool IsOn =
        !OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable(Variable) == "1";
}
