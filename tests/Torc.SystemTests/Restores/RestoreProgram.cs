using Torc.Server.Cli.Verbs;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Restores;

/// <summary>
/// Runs <c>torc restore</c> from one backup destination into a test node. It runs in the test process, because starting
/// a process takes longer than the restore. Redirecting the console is safe, since the tests run one at a time. The
/// tests of the manual's examples use real processes instead.
/// </summary>
internal sealed class RestoreProgram(string place, params string[] always)
{
    /// <summary>Runs a restore, checks its exit code, and returns its output, except for tables.</summary>
    internal string Run(TorcNode into, int exitCode, params string[] options)
    {
        (TextWriter output, TextWriter errors, var said) = (Console.Out, Console.Error, new StringWriter());
        Console.SetOut(said);
        Console.SetError(Console.Out);
        try
        {
            Task.Run(() => TorcCommands.Run(
                ["restore", place, $"--node=127.0.0.1:{into.Port}", .. always, .. options]))
                .GetAwaiter().GetResult().ShouldBe(exitCode, said.ToString());
            return said.ToString();
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(errors);
        }
    }

    /// <summary>Runs a restore that must succeed and pass its verification. Returns the output.</summary>
    internal string Prove(TorcNode into, params string[] options)
    {
        string said = Run(into, exitCode: 0, options);
        said.ShouldContain("Verified: all ");
        return said;
    }
}
