using System.CommandLine;
using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;
using Torc.Cli.Terminal;
using Torc.Cli.Verbs;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Tests.Cli.Verbs;

[SupportedOSPlatform("linux")]
public sealed class CertificatesCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_generated_certificates_work_with_the_printed_settings()
    {
        Requires.Unix();
        string output = Run("DB1.example.org,10.0.0.1", "*.torc.svc", "--client", "billing");

        Names().ShouldBe(
            ["ca.crt", "ca.key", "client-billing.crt", "client-billing.key", "node-any.torc.svc.crt",
            "node-any.torc.svc.key", "node-db1.example.org.crt", "node-db1.example.org.key"]);
        foreach (string key in Directory.GetFiles(_directory.Path, "*.key"))
            File.GetUnixFileMode(key).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.WriteAllLines(_directory.File("torc.conf"), output.Split('\n').Where(static line => line.StartsWith("  tls-", StringComparison.Ordinal)));
        X509Certificate2 certificate = TlsPolicy.Load(SettingSources.Read(
            new Dictionary<string, string>(), new Dictionary<string, string>(), _directory.File("torc.conf")))
            .NodeCertificate!.TargetCertificate;
        CertificateInfo.Hosts(certificate).ShouldBe(["db1.example.org", "localhost", "10.0.0.1", "127.0.0.1", "::1"]);
    }

    [Fact]
    public void The_CA_is_reused_and_a_certificate_is_replaced_only_with_renew()
    {
        Run("db1");
        string authority = Text("ca.crt"), node = Text("node-db1.crt");
        Should.Throw<SettingException>(() => Run("db2", "db1")).Message.ShouldContain("Use --renew to replace them");
        Names().ShouldNotContain("node-db2.crt");
        Text("node-db1.crt").ShouldBe(node);

        Run("db1", "--renew", "--days=3660");
        Text("ca.crt").ShouldBe(authority);
        X509Certificate2.CreateFromPem(Text("node-db1.crt")).NotAfter.ShouldBe(X509Certificate2.CreateFromPem(authority).NotAfter);

        File.Delete(_directory.File("ca.key"));
        Should.Throw<SettingException>(() => Run("db2")).Message.ShouldContain("cannot sign without its key");
        Text("ca.crt").ShouldBe(authority);
    }

    [Theory]
    [InlineData("--days=5", "name the nodes")]
    [InlineData("db1:6379", "'db1:6379' is not a host name")]
    [InlineData("../db1", "is not a host name")]
    [InlineData("db1,", "'' is not a host name")]
    [InlineData("db1 db1", "Name each node and client once")]
    [InlineData("db1 --days=0", "--days 0 is not between")]
    [InlineData("--client=../x", "is not a valid name")]
    public void Invalid_arguments_are_reported_and_nothing_is_written(string arguments, string cause)
    {
        Should.Throw<SettingException>(() => Run(arguments.Split(' '))).Message.ShouldContain(cause);
        Names().ShouldBeEmpty();
    }

    private string Text(string name) => File.ReadAllText(_directory.File(name));

    private string[] Names() => [.. Directory.GetFiles(_directory.Path).Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    private string Run(params string[] arguments)
    {
        using var output = new StringWriter();
        TorcCommands.Make().Parse(["certificates", .. arguments, $"--directory={_directory.Path}"])
            .Invoke(new InvocationConfiguration { Output = output, EnableDefaultExceptionHandler = false }).ShouldBe(ExitCode.Done);
        return output.ToString();
    }
}
