using Torc.Cli.Verbs;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Restores;

/// <summary>
/// Runs <c>torc restore</c> from one backup destination into a test node. It runs in the test process, because starting
/// a process takes longer than the restore. Redirecting the console is safe, since the tests run one at a time. The
/// tests of the manual's examples use real processes instead.
/// </summary>
internal sealed class RestoreProgram(string destination, params string[] commonOptions)
{
    /// <summary>
    /// Runs a restore, checks its exit code, and returns its console output. Formatted tables are not captured.
    /// </summary>
    internal string Run(TorcNode target, int exitCode, params string[] options)
    {
        (TextWriter output, TextWriter errors, var captured) = (Console.Out, Console.Error, new StringWriter());
        Console.SetOut(captured);
        Console.SetError(Console.Out);
        try
        {
            Task.Run(() => TorcCommands.Run(
                ["restore", destination, $"--node=127.0.0.1:{target.Port}", .. commonOptions, .. options]))
                .GetAwaiter().GetResult().ShouldBe(exitCode, captured.ToString());
            return captured.ToString();
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(errors);
        }
    }

    /// <summary>Runs a restore that must succeed and pass its verification. Returns the output.</summary>
    internal string RunVerified(TorcNode target, params string[] options)
    {
        string captured = Run(target, exitCode: 0, options);
        captured.ShouldContain("Verified: all ");
        return captured;
    }
}
