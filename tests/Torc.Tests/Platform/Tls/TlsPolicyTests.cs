using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Torc.Node;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Tests.Platform.Tls;

/// <summary>
/// Tests loading and reloading a node's TLS settings and files. A problem is reported in one line, and a running node
/// keeps its previous configuration.
/// </summary>
public sealed class TlsPolicyTests : IDisposable
{
    private const string Required = "tls-mode=required";
    private readonly TestCertificates _files = new();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("tls-cert-file=", "tls-mode (option --tls-mode): it requires tls-cert-file, which is not set")]
    [InlineData("tls-ca-cert-file=", "it requires tls-ca-cert-file")]
    [InlineData("tls-key-file=/no/such.key", "tls-key-file: /no/such.key does not exist")]
    [InlineData("tls-key-file=/", "is a directory")]
    [InlineData("tls-cert-file=/dev/zero", "is empty")]
    [InlineData("tls-auth-clients-user=CN", "Set tls-auth-clients to yes or optional")]
    public void An_invalid_setting_is_reported_with_its_cause(string setting, string cause) => Refusal(setting).ShouldContain(cause);

    [Fact]
    public void The_certificates_in_use_are_described()
    {
        CertificatePair pair = _files.Node("db1");
        _files.Install(pair);

        CertificatesDescription all = TlsPolicy.Load(_files.Settings(Required)).Describe();

        all.Server!.Serial.ShouldBe(X509Certificate2.CreateFromPem(pair.Certificate).SerialNumber);
        (DateTimeOffset.FromUnixTimeSeconds(all.Server.ExpiresUnixSeconds) - DateTimeOffset.UtcNow)
            .ShouldBe(TestCertificates.Year, tolerance: TimeSpan.FromDays(1));
        all.Client.ShouldBe(all.Server);
        all.Authority!.Serial.ShouldNotBe(all.Server.Serial);
        TlsPolicy.Load(_files.Settings(Required, "tls-peers=off")).Describe().Client.ShouldBeNull();
        TlsPolicy.Load(_files.Settings()).Describe().ShouldBe(default);
    }

    [Fact]
    public void An_invalid_certificate_or_key_file_is_reported_with_its_cause()
    {
        CertificatePair good = _files.Node("db1");
        using var key = ECDsa.Create();
        key.ImportFromPem(good.Key);
        string locked = key.ExportEncryptedPkcs8PrivateKeyPem("word", new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1));
        (CertificatePair Pair, string Cause)[] cases =
        [
            (good with { Key = _files.Node("db1").Key }, "does not match the certificate"),
            (good with { Key = good.Certificate }, "contains no private key"),
            (good with { Key = locked }, "contains a key with a passphrase"),
            (good with { Certificate = good.Key }, "contains no certificate"),
            (good with { Certificate = good.Certificate[..200] }, "contains no certificate"),
            (good with { Certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n" }, "contains a damaged certificate"),
            (_files.Authority.IssueForNode(["db1"], TestCertificates.LongAgo, TestCertificates.Year), "'db1' expired on"),
            (_files.Authority.IssueForNode(["db1"], DateTimeOffset.UtcNow.AddDays(1), TestCertificates.Year), "'db1' is not valid until"),
            (CertificateAuthority.Create(DateTimeOffset.UtcNow)
                .IssueForNode(["db1"], DateTimeOffset.UtcNow, TestCertificates.Year),
                "which is not among the CAs in tls-ca-cert-file"),
            (_files.Client("billing"), "contains the client certificate"),
            (SelfSigned(bits: 1_024), "RSA with at least 2048 bits"),
            (SelfSigned(bits: 2_048), "must include serverAuth and clientAuth"),
        ];
        foreach ((CertificatePair pair, string cause) in cases)
        {
            _files.Install(pair);
            string line = Refusal();
            line.ShouldContain(cause);
            line.ShouldNotContain('\n');
        }
    }

    [Fact]
    public void TLS_only_for_clients_needs_no_CA_file()
    {
        _files.Install(SelfSigned(bits: 2_048));
        TlsPolicy policy = TlsPolicy.Load(_files.Settings("tls-clients=required", "tls-ca-cert-file="));
        NameOf(policy).ShouldBe("alone");
        policy.ModeOf(TlsSettings.Peers).ShouldBe(TlsMode.Off);
    }

    [Fact]
    public void Without_TLS_no_file_is_read() => TlsPolicy.Load(_files.Settings("tls-cert-file=/no/such.crt")).NodeCertificate.ShouldBeNull();

    [Fact]
    public void Changed_files_are_reloaded_and_invalid_files_leave_the_old_certificate_in_use()
    {
        (_, TlsReloader reloader) = Start(Required);
        TlsPolicy first = reloader.Current;
        reloader.Poll(DateTime.UtcNow);
        reloader.Current.ShouldBeSameAs(first);

        CertificatePair next = _files.Node("db2");
        File.WriteAllText(_files.CertificateFile, next.Certificate);
        reloader.Poll(DateTime.UtcNow);
        reloader.HasBadFiles.ShouldBeFalse("the matching key may not have been written yet");
        reloader.Poll(DateTime.UtcNow);
        reloader.Poll(DateTime.UtcNow);
        reloader.Current.ShouldBeSameAs(first);
        reloader.Warnings(DateTime.UtcNow).ShouldHaveSingleItem().ShouldContain("does not match the certificate");
        _files.Logged.Split('\n').Count(static line => line.Contains("remain in use")).ShouldBe(1);

        _files.Install(next);
        reloader.Poll(DateTime.UtcNow);
        NameOf(reloader.Current).ShouldBe("db2");
        reloader.Warnings(DateTime.UtcNow).ShouldBeEmpty();
    }

    [Fact]
    public void Invalid_TLS_changes_are_refused_and_unrelated_changes_do_not_read_the_TLS_files()
    {
        (LiveSettings live, TlsReloader reloader) = Start();
        live.Configure([new("tls-mode", "optional"), new("tls-key-file", "/no/such.key")])!.ShouldContain("/no/such.key does not exist");
        live.Current.Get(TlsSettings.Mode).ShouldBe(TlsMode.Off);

        live.Configure([new("tls-mode", "optional"), new("tls-http", "off")]).ShouldBeNull();
        reloader.Current.ModeOf(TlsSettings.Clients).ShouldBe(TlsMode.Optional);
        reloader.Current.ModeOf(TlsSettings.Http).ShouldBe(TlsMode.Off);

        File.Delete(_files.KeyFile);
        live.Configure([new("timeout", "5")]).ShouldBeNull();
        NameOf(reloader.Current).ShouldBe("db1");
    }

    [Fact]
    public void Certificate_expiry_is_reported_in_advance_and_logged_once_a_day()
    {
        (_, TlsReloader reloader) = Start(Required);
        DateTime expiry = DateTime.UtcNow + TestCertificates.Year;
        reloader.Warnings(expiry.AddDays(-31)).ShouldBeEmpty();
        reloader.Warnings(expiry.AddDays(-29)).ShouldHaveSingleItem().ShouldStartWith("the certificate 'db1' expires on");
        reloader.Warnings(expiry.AddDays(1)).ShouldHaveSingleItem().ShouldStartWith("the certificate 'db1' expired on");
        reloader.Warnings(expiry.AddYears(CertificateAuthority.ValidityYears)).Last().ShouldStartWith("the CA 'Torc authority");
        foreach (int hours in new[] { 0, 1, 23, 25 })
            reloader.Poll(expiry.AddDays(-20).AddHours(hours));
        _files.Logged.Split('\n').Count(static line => line.Contains("expires on")).ShouldBe(2);
    }

    [Fact]
    public void A_one_day_certificate_causes_a_warning_only_near_its_expiry()
    {
        _files.Install(_files.Authority.IssueForNode(["db1"], DateTimeOffset.UtcNow, TimeSpan.FromDays(1)));
        (_, TlsReloader reloader) = Start(Required);
        reloader.Warnings(DateTime.UtcNow.AddHours(12)).ShouldBeEmpty();
        reloader.Warnings(DateTime.UtcNow.AddHours(18)).ShouldHaveSingleItem();
    }

    private static string? NameOf(TlsPolicy policy) => CertificateInfo.CommonName(policy.NodeCertificate!.TargetCertificate);

    private static CertificatePair SelfSigned(int bits)
    {
        using var key = RSA.Create(bits);
        var request = new CertificateRequest("CN=alone", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        using X509Certificate2 made = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        return new CertificatePair(made.ExportCertificatePem(), key.ExportRSAPrivateKeyPem());
    }

    private string Refusal(params string[] settings) => Should.Throw<SettingException>(() => TlsPolicy.Load(_files.Settings([Required, .. settings]))).Message;

    private (LiveSettings Live, TlsReloader Keeper) Start(params string[] settings)
    {
        SettingValues values = _files.Settings(settings);
        var live = new LiveSettings(values, () => values);
        return (live, new TlsReloader(live, TlsPolicy.Load(values), _files.Log));
    }
}
