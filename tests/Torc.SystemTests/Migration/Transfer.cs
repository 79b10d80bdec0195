using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>Runs <c>torc import</c> and <c>torc export</c> as processes.</summary>
internal static class Transfer
{
    internal static readonly string[] SourceOptions =
        ["--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb", "--enable-debug-command", "yes"];

    internal static string Url(int port) => $"redis://127.0.0.1:{port}";

    /// <summary>Runs a torc command against a node, checks its exit code, and returns its stdout and stderr.</summary>
    internal static string Run(TorcNode node, int exitCode, params string[] arguments)
    {
        using TorcProcess process = TorcProcess.Start([.. arguments, $"--node=127.0.0.1:{node.Port}"]);
        return AwaitExit(process, exitCode);
    }

    /// <summary>Starts <c>torc import --follow --verify</c>, and waits for the initial copy.</summary>
    internal static TorcProcess Follow(int port, TorcNode node) => Follow(node, Url(port), "--verify");

    internal static TorcProcess Follow(TorcNode node, params string[] arguments) =>
        Start(node, ["import", .. arguments]);

    /// <summary>Starts <c>torc export --follow</c>, and waits for the initial copy.</summary>
    internal static TorcProcess Export(TorcNode node, int port, params string[] options) =>
        Start(node, ["export", Url(port), .. options]);

    private static TorcProcess Start(TorcNode node, string[] arguments)
    {
        var process = TorcProcess.Start([.. arguments, "--follow", $"--node=127.0.0.1:{node.Port}"]);
        try
        {
            AwaitMessage(process, "following:");
            return process;
        }
        catch
        {
            process.Dispose();
            throw;
        }
    }

    internal static void AwaitMessage(TorcProcess import, string text)
    {
        Wait.Until(text, () => import.HasExited || import.Errors.Contains(text), details: () => import.Errors);
        import.Errors.ShouldContain(text, customMessage: import.Errors);
    }

    /// <summary>Makes a live import apply its remaining writes and exit (SIGTERM). Returns its output.</summary>
    internal static string CutOver(TorcProcess import)
    {
        import.HasExited.ShouldBeFalse(import.Errors);
        import.Stop(TimeSpan.FromMinutes(2));
        return AwaitExit(import, exitCode: 0);
    }

    internal static string AwaitExit(TorcProcess process, int exitCode)
    {
        process.WaitForExit(TimeSpan.FromMinutes(2)).ShouldBe(exitCode, process.Output + process.Errors);
        return process.Output + process.Errors;
    }

    /// <summary>Starts a server on an RDB file, and compares its contents.</summary>
    internal static void ShouldLoad(RedisBuild build, string file, string[] expected)
    {
        using var server = new RedisServer(
            build, "--dir", Path.GetDirectoryName(file)!, "--dbfilename", Path.GetFileName(file));
        using RespClient client = server.Connect();
        Wait.Until("the file to be loaded", () => !client.Call("DBSIZE").IsError);
        ServerContents.ShouldHave(server.Port, expected);
    }
}
