using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Tls;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Deploy;

/// <summary>
/// Tests the Dockerfile without a container engine, by running its command and health check with its environment
/// variables on loopback. <c>TORC_NIGHTLY=1</c> also runs the build stage on only the files that it copies, and tests
/// the resulting binary.
/// </summary>
[Trait(Nightly.Trait, Nightly.Packaging)]
public sealed class ContainerTests : IDisposable
{
    private static readonly string[] Lines = File.ReadAllLines(Checkout.Sub("deploy/container/Dockerfile"));
    private readonly TemporaryDirectory _root = new();

    public void Dispose() => _root.Dispose();

    [SystemFact]
    public void The_health_check_passes_while_the_node_serves_with_a_password_and_TLS()
    {
        string programs = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? Publish() : AppContext.BaseDirectory;
        Copy(Arguments("COPY").Last(), _root.Sub("image"));
        using var certificates = new CertificateSet();
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), _root.Sub("data"), []);
        Arguments("ENV").ShouldContain($"TORC_DATA={Arguments("VOLUME").Single()}");
        Arguments("USER").Single().ShouldMatch(@"^[1-9]\d*:[1-9]\d*$");
        string[] variables =
        [
            .. Arguments("ENV").Select(variable => variable.Replace(
                "/opt/torc:$PATH", $"{programs}:{_root.Sub("image/opt/torc")}:{Tool.SearchPath}",
                StringComparison.Ordinal)),
            .. node.PortVariables.Select(static pair => $"{pair.Key}={pair.Value}"),
            "TORC_BIND=127.0.0.1", $"TORC_DATA={node.Directory}", "TORC_REQUIREPASS=secret",
            $"TORC_TLS_CERT_FILE={certificates.CertificateOf(0)}", $"TORC_TLS_KEY_FILE={certificates.KeyOf(0)}",
            $"TORC_TLS_CA_CERT_FILE={certificates.Authority}",
        ];
        ToolResult Check() => Tool.Run("env", [.. variables, .. ExecArguments("HEALTHCHECK")]);
        Check().ExitCode.ShouldBe(1);

        using TorcProcess container = TorcProcess.StartProgram("env", _root.Path, [.. variables, .. ExecArguments("ENTRYPOINT"), .. ExecArguments("CMD"), "--stop-with-input"]);
        Wait.UntilHolds(() => node.Get("/readyz"));
        Check().ShouldSucceed().Output.ShouldBe("started\n");
        Tool.Run("env", [.. variables, "torc", "cli", "set", "contained", "1"]).ShouldSucceed().Output.ShouldBe("OK\n");
        using RespClient client = node.Connect();
        client.Text("AUTH", "secret").ShouldBe("OK");
        client.Text("CONFIG", "SET", "tls-http", "required", "tls-auth-http", "yes").ShouldBe("OK");
        Check().ShouldSucceed().Output.ShouldBe("started\n");

        container.Stop().ShouldBe(0, container.Errors);
        Check().ExitCode.ShouldBe(1);
    }

    private static IEnumerable<string> Arguments(string instruction) =>
        Lines.Where(line => line.StartsWith(instruction + " ", StringComparison.Ordinal)).Select(line => line[(instruction.Length + 1)..]);

    private static string[] ExecArguments(string instruction)
    {
        string arguments = Arguments(instruction).Single();
        return JsonSerializer.Deserialize<string[]>(arguments[arguments.IndexOf('[', StringComparison.Ordinal)..])!;
    }

    /// <summary>Runs the Dockerfile's build stage, and returns the output directory.</summary>
    private string Publish()
    {
        string source = _root.Sub("source");
        foreach (string copy in Arguments("COPY").TakeWhile(static copy => !copy.StartsWith("--from", StringComparison.Ordinal)))
            Copy(copy, source);
        Tool.RunWithin(TimeSpan.FromMinutes(20), "", "env", ["-C", source, "sh", "-c", Arguments("RUN").First()]).ShouldSucceed();
        return Path.Combine(source, "out");
    }

    /// <summary>Emulates a COPY instruction, skipping the files that git ignores.</summary>
    private static void Copy(string arguments, string root)
    {
        string[] words = arguments.Split(' ');
        string[] allowed = File.ReadAllLines(Checkout.Sub("deploy/container/Dockerfile.dockerignore"));
        foreach (string from in words[..^1])
        {
            allowed.ShouldContain("!" + from);
            foreach (string file in Tool.Run(
                "git", "-C", Checkout.Root, "ls-files", "--cached", "--others", "--exclude-standard", from)
                .ShouldSucceed().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                string to = Path.Join(root, words[^1], file == from ? Path.GetFileName(file) : Path.GetRelativePath(from, file));
                Directory.CreateDirectory(Path.GetDirectoryName(to)!);
                File.Copy(Checkout.Sub(file), to);
            }
        }
    }
}
