using System.Net;
using System.Net.Sockets;
using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.CommandLine;

/// <summary>Tests that a command-line error produces one line that describes the problem and its remedy.</summary>
public sealed class CommandLineErrorTests
{
    [SystemTheory]
    [InlineData("serve --prot=7000", "Did you mean --port?")]
    [InlineData("serv", "Did you mean serve?")]
    [InlineData("serve --port=70000", "port")]
    [InlineData("serve --durability=sometimes", "always")]
    [InlineData("serve --first-nodes=nonsense", "first-nodes")]
    [InlineData("serve --first-nodes=127.0.0.1:1,127.0.0.1:2", "is not in")]
    [InlineData("serve --seeds=127.0.0.1:7379", "seeds")]
    [InlineData("serve --partitions=100", "not a power of two")]
    [InlineData("serve --port=7000 --http-port=7000", "is also used as port")]
    [InlineData("serve --config=/nowhere/torc.conf", "/nowhere/torc.conf")]
    [InlineData("serve --bind=192.0.2.1", "192.0.2.1", ExitCode.Failed)]
    [InlineData("dev --nodes=0", "nodes")]
    [InlineData("status --node=nonsense", "host:port")]
    [InlineData("status -p 1", "Did you mean --node?")]
    [InlineData("config get -n 1 key", "Did you mean --db?")]
    [InlineData("leave 2 -p 1 --at=127.0.0.1:1", "Did you mean --node?")]
    [InlineData("status --timeout=soon", "number of seconds")]
    public void A_usage_error_is_reported_in_one_line_with_a_hint(
        string commandLine, string hint, int exitCode = ExitCode.Usage)
    {
        using var root = new TemporaryDirectory();
        string[] arguments = commandLine.Split(' ');
        string[] data = arguments[0] is "serve" or "dev" ? [$"--data={root.Sub("data")}"] : [];

        RunForErrorLine(exitCode, [.. arguments, .. data]).ShouldContain(hint);

        string[] made = Directory.Exists(root.Sub("data")) ? Directory.GetFileSystemEntries(root.Sub("data")) : [];
        made.Select(Path.GetFileName).ShouldBeSubsetOf(["LOCK"], "nothing is made for a node that does not start");
    }

    [SystemTheory]
    [InlineData("port")]
    [InlineData("peer-port")]
    [InlineData("http-port")]
    public void A_port_in_use_is_reported(string setting)
    {
        using var root = new TemporaryDirectory();
        int ports = FreePorts.Take(3);
        string[] names = ["port", "peer-port", "http-port"];
        int taken = ports + Array.IndexOf(names, setting);
        using var listener = new TcpListener(IPAddress.Loopback, taken);
        listener.Start();

        string line = RunForErrorLine(ExitCode.Failed,
            ["serve", $"--data={root.Sub("data")}", .. names.Select((name, index) => $"--{name}={ports + index}")]);

        line.ShouldContain($"{setting} ");
        line.ShouldContain($"{taken} is in use");
    }

    /// <summary>
    /// With <c>--bind=::</c>, HTTP listens on all IPv4 and IPv6 addresses, and the port is in use only for IPv4.
    /// </summary>
    [SystemFact]
    public void A_port_in_use_on_only_one_address_family_is_reported()
    {
        using var root = new TemporaryDirectory();
        int ports = FreePorts.Take(3);
        using var listener = new TcpListener(IPAddress.Any, ports + 2);
        listener.Start();

        RunForErrorLine(ExitCode.Failed, "serve", "--bind=::", "--advertise=127.0.0.1",
            $"--data={root.Sub("data")}", $"--port={ports}", $"--peer-port={ports + 1}",
                $"--http-port={ports + 2}")
            .ShouldContain($"{ports + 2} is in use");
    }

    [SystemFact]
    public void Status_reports_an_unreachable_node()
    {
        int port = FreePorts.Take();

        RunForErrorLine(ExitCode.Failed, "status", $"--node=127.0.0.1:{port}").ShouldContain($"no node answers at 127.0.0.1:{port}");
    }

    private static string RunForErrorLine(int exitCode, params string[] arguments)
    {
        using TorcProcess process = TorcProcess.Start(arguments);
        process.WaitForExit().ShouldBe(exitCode, process.Output + process.Errors);
        string[] lines = process.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        lines.Length.ShouldBe(1, process.Errors);
        lines[0].ShouldStartWith("torc: ");
        return lines[0];
    }
}
