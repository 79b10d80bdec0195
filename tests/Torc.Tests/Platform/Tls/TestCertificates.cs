using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Torc.Platform.Logging;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Tests.Platform.Tls;

/// <summary>
/// A test certificate authority (CA), the certificate files of one node, and a log that tests can inspect.
/// </summary>
internal sealed class TestCertificates : IDisposable
{
    internal static readonly TimeSpan Year = TimeSpan.FromDays(365);
    internal static readonly DateTimeOffset LongAgo = DateTimeOffset.UtcNow - (2 * Year);
    private readonly TemporaryDirectory _directory = new();
    private readonly StringWriter _logged = new();

    internal TestCertificates()
    {
        File.WriteAllText(AuthorityFile, Authority.Pair.Certificate);
        Install(Node("db1"));
        Log = new LineLoggerProvider(_logged, LineLevel.Info, static () => DateTime.UtcNow).CreateLogger("Tls");
    }

    internal CertificateAuthority Authority { get; } = CertificateAuthority.Create(LongAgo);

    internal string AuthorityFile => _directory.File("ca.crt");

    internal string CertificateFile => _directory.File("node.crt");

    internal string KeyFile => _directory.File("node.key");

    internal ILogger Log { get; }

    internal string Logged => _logged.ToString();

    internal CertificatePair Node(string host) => Authority.IssueForNode([host], DateTimeOffset.UtcNow, Year);

    internal CertificatePair Client(string name) => Authority.IssueForClient(name, DateTimeOffset.UtcNow, Year);

    /// <summary>Writes the pair to the node's certificate and key files.</summary>
    internal void Install(CertificatePair pair)
    {
        File.WriteAllText(CertificateFile, pair.Certificate);
        File.WriteAllText(KeyFile, pair.Key);
    }

    /// <param name="more">Additional settings, each in the form name=value.</param>
    internal SettingValues Settings(params string[] more)
    {
        var options = new Dictionary<string, string>
        {
            ["tls-cert-file"] = CertificateFile,
            ["tls-key-file"] = KeyFile,
            ["tls-ca-cert-file"] = AuthorityFile
        };
        foreach (string[] setting in more.Select(static text => text.Split('=')))
            options[setting[0]] = setting[1];
        return SettingSources.Read(options, new Dictionary<string, string>(), null);
    }

    /// <summary>
    /// Creates a TLS client that trusts the test CA, and presents the given certificate if it is not null.
    /// </summary>
    internal TlsClient CreateTlsClient(CertificatePair? pair = null) => new(
        [X509Certificate2.CreateFromPem(Authority.Pair.Certificate)], "the test's",
        pair is null
            ? null
            : CertificateContext.Create(X509Certificate2.CreateFromPem(pair.Certificate, pair.Key), null));

    public void Dispose() => _directory.Dispose();
}
