using System.Diagnostics;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

/// <summary>
/// A new file survives a power loss only after its directory is synced. These tests check for that sync with strace.
/// </summary>
public sealed class DirectorySyncTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string TraceFile => _directory.Sub("trace");

    private string[] TraceOptions => ["-f", "-y", "-o", TraceFile, "-e", "trace=fsync,/^rename,/^mkdir"];

    public void Dispose() => _directory.Dispose();

    [SystemFact]
    public void CONFIG_REWRITE_and_ACL_SAVE_sync_the_directory()
    {
        string config = Path.Combine(Directory.CreateDirectory(_directory.Sub("config")).FullName, "torc.conf");
        string users = Path.Combine(Directory.CreateDirectory(_directory.Sub("acl")).FullName, "users.acl");
        File.WriteAllText(config, "");
        File.WriteAllText(users, "");
        using TorcCluster cluster =
            TorcCluster.Start(1, $"--config={config}", $"--aclfile={users}", "--storage=memory");
        using RespClient client = cluster[0].Connect();
        var start = new ProcessStartInfo(Tool.Find("strace"), [.. TraceOptions, "-p", $"{cluster[0].Process.Id}"])
        {
            RedirectStandardError = true,
        };
        using Process tracer = Process.Start(start)!;
        tracer.StandardError.ReadLine().ShouldNotBeNull().ShouldContain("attached");

        client.Text("CONFIG", "SET", "maxclients", "77").ShouldBe("OK");
        client.Text("CONFIG", "REWRITE").ShouldBe("OK");
        client.Text("ACL", "SAVE").ShouldBe("OK");
        cluster[0].Process.Kill();
        tracer.WaitForExit(Wait.Timeout).ShouldBeTrue();

        ShouldBeDurable(config);
        ShouldBeDurable(users);
    }

    [SystemFact]
    public void Certificates_and_their_new_directory_are_synced()
    {
        string folder = _directory.Sub("tls");
        string[] command = ["dotnet", TorcProcess.Executable, "certificates", "db1", "--directory", folder];
        Tool.Run("strace", ["--seccomp-bpf", .. TraceOptions, .. command]).ShouldSucceed();

        ShouldBeDurable(folder);
        ShouldBeDurable(Path.Combine(folder, "ca.key"));
        ShouldBeDurable(Path.Combine(folder, "node-db1.crt"));
    }

    private void ShouldBeDurable(string path) => File.ReadAllText(TraceFile).ShouldMatch(
        $@"(?s)[/""]{Regex.Escape(Path.GetFileName(path))}"".*"
        + $@"fsync\(\d+<{Regex.Escape(Path.GetDirectoryName(path)!)}>");
}
