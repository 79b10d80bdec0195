using System.Diagnostics;
using System.Reflection;

namespace Torc.SystemTests.Harness;

/// <summary>The exit code and output of an external tool.</summary>
internal sealed record ToolResult(string CommandLine, int ExitCode, string Output, string Errors)
{
    internal ToolResult ShouldSucceed()
    {
        ExitCode.ShouldBe(0, $"{CommandLine}{Environment.NewLine}{Output}{Errors}");
        return this;
    }
}

/// <summary>Runs the real clients and tools that <c>.ci/setup</c> installs, for a bounded time.</summary>
internal static class Tool
{
    /// <summary>Debian's Python. Another Python earlier in PATH would lack the python3-redis package.</summary>
    internal const string Python = "/usr/bin/python3";

    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(120);

    /// <summary>The directory of the client scripts.</summary>
    internal static string Scripts { get; } = typeof(Tool).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static data => data.Key == "ClientScripts").Value!;

    /// <summary>
    /// PATH, prefixed with the directory of the tools that <c>.ci/setup</c> installs from outside Debian.
    /// </summary>
    internal static string SearchPath { get; } =
        $"{Checkout.Sub("tests/tools/bin")}:{Environment.GetEnvironmentVariable("PATH")}";

    /// <summary>Returns the tool's full path, or throws if the tool is not installed.</summary>
    internal static string Find(string name)
    {
        IEnumerable<string> folders = SearchPath.Split(':', StringSplitOptions.RemoveEmptyEntries);
        string? found = Path.IsPathRooted(name)
            ? (File.Exists(name) ? name : null)
            : folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists);
        return found ?? throw new FileNotFoundException($"the tool '{name}' is not installed; run .ci/setup");
    }

    internal static ToolResult Run(string name, params string[] arguments) => RunWithInput("", name, arguments);

    internal static ToolResult RunWithInput(string input, string name, params string[] arguments) =>
        RunWithin(TimeLimit, input, name, arguments);

    /// <summary>
    /// Runs a dotnet command with a long time limit, because compiling the server takes minutes on a small machine.
    /// </summary>
    internal static ToolResult Compile(params string[] arguments) => RunWithin(TimeSpan.FromMinutes(10), "", "dotnet", arguments);

    internal static ToolResult RunWithin(TimeSpan limit, string input, string name, string[] arguments)
    {
        var start = new ProcessStartInfo(Find(name), arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        string commandLine = $"{name} {string.Join(' ', arguments)}";
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> errors = process.StandardError.ReadToEndAsync();
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        if (!process.WaitForExit(limit))
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
            throw new TimeoutException($"{commandLine} did not end in {limit.TotalSeconds} s:{Environment.NewLine}"
                + $"{output.GetAwaiter().GetResult()}{errors.GetAwaiter().GetResult()}");
        }
        return new ToolResult(commandLine, process.ExitCode, output.GetAwaiter().GetResult(), errors.GetAwaiter().GetResult());
    }
}
