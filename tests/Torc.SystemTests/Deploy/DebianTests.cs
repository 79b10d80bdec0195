using System.Net;
using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Tests the Debian package by unpacking it, without installing it. <c>TORC_NIGHTLY=1</c> also runs lintian.
/// </summary>
[Collection(ReleaseFileTests.Name)]
[Trait(Nightly.Trait, Nightly.Release)]
public sealed class DebianTests(ReleaseFiles release) : IDisposable
{
    private const string UnitPath = "/lib/systemd/system/torc.service";
    private static readonly bool IsNightly = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1";
    private readonly TemporaryDirectory _work = new();

    private string Root => _work.Sub("root");

    public void Dispose() => _work.Dispose();

    [SystemFact]
    public void The_service_stays_within_the_sandbox_of_its_systemd_unit()
    {
        string package = release.DebianPackage;
        Tool.Run("dpkg-deb", "--raw-extract", package, Root).ShouldSucceed();
        if (IsNightly)
            Tool.Run("lintian", "--fail-on", "error,warning", package).ShouldSucceed();
        File.ReadAllText(Root + "/DEBIAN/conffiles").ShouldBe("/etc/torc/torc.conf\n");
        Directory.Exists(Root + "/var").ShouldBeFalse("dpkg would own it, and remove it");
        Tool.Run("dpkg-deb", "--field", package, "Version").Output.ShouldBe(Tool.Run(Root + "/usr/bin/torc", "--version").Output);

        MoveIntoRoot(UnitPath, "/usr/bin/torc", "/etc/torc");
        MoveIntoRoot("/etc/torc/torc.conf", "/var/lib/torc");
        ToolResult verified = Tool.Run("systemd-analyze", "verify", "--man=no", Root + UnitPath).ShouldSucceed();
        (verified.Output + verified.Errors).ShouldNotContain("torc.service");

        string trace = RunService();
        string[] calls = [.. Regex.Matches(trace, @"(?m)^\d+ +(\w+)\(").Select(static call => call.Groups[1].Value).Distinct()];
        calls.ShouldContain("fdatasync");
        calls.Except(CallsOf(UnitSetting("SystemCallFilter"))).ShouldBeEmpty();
        Regex.Matches(trace, @"socket\((AF_\w+)").Select(static call => call.Groups[1].Value)
            .Except(UnitSetting("RestrictAddressFamilies").Split(' ')).ShouldBeEmpty();
        string[] writable = [$"{Root}/var/lib/{UnitSetting("StateDirectory")}", UnitSetting("ReadWritePaths"), _work.Sub("tmp"), "/proc/self/", "/dev/shm/"];
        Regex.Matches(trace, @"open\w*\((?:AT_FDCWD, )?""(/[^""]*)"", O_(?:WRONLY|RDWR)").Select(static call => call.Groups[1].Value)
            .Where(path => !writable.Any(directory => path.StartsWith(directory, StringComparison.Ordinal))).ShouldBeEmpty();
    }

    /// <summary>
    /// Replaces every program that the maintainer scripts call with a stub that logs its arguments. As on a first
    /// install, the stubs report that the torc user and the file permission override do not exist.
    /// </summary>
    [SystemFact]
    public void Installing_starts_nothing_and_purging_keeps_the_data()
    {
        string programs = Directory.CreateDirectory(_work.Sub("bin")).FullName;
        foreach (string program in (string[])["getent", "adduser", "dpkg-statoverride", "systemctl", "deb-systemd-invoke", "rm"])
        {
            File.WriteAllText(Path.Combine(programs, program), $"#!/bin/sh\ncase $1 in passwd | --list) exit 1 ;; esac\necho {program} \"$@\" >&2\n");
            Tool.Run("chmod", "+x", Path.Combine(programs, program)).ShouldSucceed();
        }
        string Calls(string script, params string[] arguments) => Tool.Run("env",
            [$"PATH={programs}", Checkout.Sub($"deploy/debian/control/{script}"), .. arguments]).ShouldSucceed().Errors;

        string installing = Calls("postinst", "configure", "");
        installing.ShouldMatch("adduser .*--system .* torc\n");
        installing.ShouldContain("--add torc torc 0640 /etc/torc/torc.conf");
        installing.ShouldNotContain("torc.service");
        (Calls("prerm", "remove") + Calls("postrm", "remove") + Calls("postrm", "purge")).ShouldNotContain("/var");
    }

    [SystemFact]
    public void The_single_file_can_assume_the_role_of_a_pod() => Backups.WebIdentityTests.Check(release.SingleFile);

    /// <summary>Runs the preinst script against a real cluster.</summary>
    [SystemFact]
    public void An_upgrade_is_refused_while_another_node_is_down()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--storage=memory", "--partitions=16");
        string programs = Directory.CreateDirectory(_work.Sub("bin")).FullName;
        File.WriteAllText($"{programs}/torc", $"#!/bin/sh\nexec dotnet '{TorcProcess.Executable}' \"$@\"\n");
        Tool.Run("chmod", "-R", "+x", programs).ShouldSucceed();
        Directory.CreateDirectory($"{Root}/etc/torc");
        File.WriteAllText($"{Root}/etc/torc/torc.conf",
            $"# bind = a.example\nbind = '0.0.0.0'\nHTTP-Port = {cluster[0].HttpPort} # the dashboard\n");
        ToolResult Upgrade(params string[] variables) => Tool.Run("env",
            [$"PATH={programs}:{Tool.SearchPath}", $"DPKG_ROOT={Root}", .. variables,
                Checkout.Sub("deploy/debian/control/preinst"), "upgrade"]);

        Wait.UntilHolds(() => Upgrade().ShouldSucceed().Errors.ShouldBeEmpty(), TimeSpan.FromMinutes(2));
        cluster[2].Kill();
        Wait.UntilHolds(() => Upgrade().ExitCode.ShouldBe(1));
        Upgrade().Errors.ShouldContain("TORC_FORCE_UPGRADE=1");
        Upgrade("TORC_FORCE_UPGRADE=1").ShouldSucceed();
        cluster[0].Kill();
        Upgrade().ShouldSucceed().Errors.ShouldContain("without a check");
    }

    /// <summary>Starts, uses, reloads and stops the service as systemd would. Returns the strace output.</summary>
    private string RunService()
    {
        Directory.CreateDirectory($"{Root}/var/lib/{UnitSetting("StateDirectory")}");
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), "", []);
        string[] variables = [$"TMPDIR={Directory.CreateDirectory(_work.Sub("tmp")).FullName}",
            .. node.PortVariables.Select(static pair => $"{pair.Key}={pair.Value}")];
        using TorcProcess traced = TorcProcess.StartProgram("env", "/",
            [.. variables, Tool.Find("strace"), "-f", "-o", _work.Sub("trace"),
            .. UnitSetting("ExecStart").Split(' '), "--stop-with-input"]);
        Wait.Until("the service", () => node.TryGet("/readyz") is (HttpStatusCode.OK, _), TimeSpan.FromMinutes(2), () => traced.Errors);
        using RespClient client = node.Connect();
        client.Text("SET", "packed", "1").ShouldBe("OK");
        RespClient.IsError(client.Call("TORC.SQL", "SELECT 1")).ShouldBeFalse();
        client.Text("CONFIG", "SET", "maxclients", "77").ShouldBe("OK");
        client.Text("CONFIG", "REWRITE").ShouldBe("OK");
        string main = Regex.Match(client.Text("INFO", "server")!, @"process_id:(\d+)").Groups[1].Value;

        File.AppendAllText(Root + "/etc/torc/torc.conf", "timeout = 4321\n");
        Tool.Run("env", $"MAINPID={main}", "sh", "-c", UnitSetting("ExecReload")).ShouldSucceed();
        Wait.UntilHolds(() => client.Call("CONFIG", "GET", "timeout").Items[1].Text.ShouldBe("4321"));

        Tool.Run("sh", "-c", $"kill -TERM {main}").ShouldSucceed();
        traced.WaitForExit().ShouldBe(0, traced.Errors);
        File.Exists(Root + "/var/lib/torc/IDENTITY").ShouldBeTrue();
        return File.ReadAllText(_work.Sub("trace"));
    }

    private string UnitSetting(string key) => File.ReadLines(Root + UnitPath).Single(line => line.StartsWith(key + "=", StringComparison.Ordinal))[(key.Length + 1)..];

    private void MoveIntoRoot(string file, params string[] paths) =>
        File.WriteAllText(Root + file, paths.Aggregate(File.ReadAllText(Root + file),
            (text, path) => text.Replace(path, Root + path, StringComparison.Ordinal)));

    private static IEnumerable<string> CallsOf(string group) => Tool.Run("systemd-analyze", "syscall-filter", group).ShouldSucceed().Output
        .Split('\n', StringSplitOptions.TrimEntries).Skip(1).SelectMany(static entry => entry.StartsWith('@') ? CallsOf(entry) : [entry]);
}
