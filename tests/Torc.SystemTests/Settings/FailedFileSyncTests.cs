using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

/// <summary>
/// Tests that a failed fsync of a newly written file is reported. Only the first fsync fails, so the later directory
/// sync cannot be the source of the error.
/// </summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class FailedFileSyncTests : IDisposable
{
    private const string Cause = "Input/output error";
    private static readonly string[] FailFirstSync =
        ["-f", "-o", "/dev/null", "-e", "trace=fsync", "-e", "inject=fsync:error=EIO:when=1"];

    private readonly TemporaryDirectory _directory = new();

    [SystemTheory]
    [InlineData("config", "port = 1\n", "CONFIG", "REWRITE")]
    [InlineData("aclfile", "user default on nopass ~* &* +@all\n", "ACL", "SAVE")]
    public void A_node_reports_the_error_and_keeps_the_old_file(string option, string text, params string[] command)
    {
        string path = _directory.Sub("file");
        File.WriteAllText(path, text);
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", $"--{option}={path}");
        using RespClient client = cluster[0].Connect();
        client.Text("CONFIG", "SET", "maxmemory", "1gb").ShouldBe("OK");
        var start = new ProcessStartInfo(Tool.Find("strace"), [.. FailFirstSync, "-p", $"{cluster[0].Process.Id}"])
        {
            RedirectStandardError = true,
        };
        using Process tracer = Process.Start(start)!;
        tracer.StandardError.ReadLine()!.ShouldContain("attached");

        client.Text(command)!.ShouldContain(Cause);

        File.ReadAllText(path).ShouldBe(text);
        Directory.GetFiles(_directory.Path).ShouldBe([path]);
    }

    [SystemFact]
    public void An_export_fails_and_keeps_the_old_file()
    {
        string path = _directory.Sub("keys.rdb");
        File.WriteAllText(path, "old");
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");

        ShouldFail("export", path, "--replace", "--node", $"127.0.0.1:{cluster[0].Port}");

        File.ReadAllText(path).ShouldBe("old");
        Directory.GetFiles(_directory.Path).ShouldBe([path]);
    }

    [SystemFact]
    public void No_certificate_is_issued_for_a_key_that_is_not_on_disk()
    {
        ShouldFail("certificates", "db1", "--directory", _directory.Path);

        Directory.GetFiles(_directory.Path).ShouldBeEmpty();
    }

    public void Dispose() => _directory.Dispose();

    private static void ShouldFail(params string[] arguments)
    {
        ToolResult result = Tool.Run("strace", [.. FailFirstSync, "dotnet", TorcProcess.Executable, .. arguments]);
        result.ExitCode.ShouldNotBe(0);
        result.Errors.ShouldContain(Cause);
        result.Errors.ShouldNotContain("   at ");
    }
}
