using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;

namespace Torc.Tests.Services.Backups;

/// <summary>Tests the requests that backups send to S3, and how S3 failures are reported.</summary>
public sealed class S3Tests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(503, "SlowDown", true)]
    [InlineData(500, "InternalError", true)]
    [InlineData(429, "TooManyRequests", true)]
    [InlineData(400, "RequestTimeout", true)]
    [InlineData(400, "BadDigest", true)]
    [InlineData(502, "", true)]
    [InlineData(400, "InvalidRequest", false)]
    [InlineData(403, "AccessDenied", false)]
    [InlineData(507, "XMinioStorageFull", false)]
    public async Task A_refusal_is_shown_with_the_servers_message(int status, string code, bool isTransient)
    {
        using var server = new S3StandIn { Refusal = (status, code, "Because of\nthis.") };
        using S3Destination destination = Open(server);
        BackupException error = await Should.ThrowAsync<BackupException>(() => destination.Write("a", new byte[1], Token));
        error.Message.ShouldStartWith(
            $"{destination.Address} returned {status}{(code.Length > 0 ? $" {code}: Because of this" : "")}");
        error.IsTransient.ShouldBe(isTransient);
    }

    [Theory]
    [InlineData(301, "PermanentRedirect")]
    [InlineData(400, "AuthorizationHeaderMalformed")]
    public async Task A_wrong_region_error_shows_the_region_of_the_bucket(int status, string code)
    {
        using var server = new S3StandIn { Refusal = (status, code, "Wrong region.") };
        using S3Destination destination = Open(server, ("backup-s3-region", "mars-2"));
        (await Should.ThrowAsync<BackupException>(() => destination.ListPage("a", "", Token))).Message
            .ShouldEndWith($"set backup-s3-region = {S3StandIn.Region}");
    }

    [Fact]
    public async Task A_truncated_listing_is_a_transient_failure()
    {
        using var server = new S3StandIn();
        using S3Destination destination = Open(server);
        await destination.Write("a/b", new byte[1], Token);
        server.RepliesToTruncate = int.MaxValue;
        (await Should.ThrowAsync<BackupException>(() => destination.ListPage("a", "", Token))).IsTransient.ShouldBeTrue();
    }

    /// <summary>
    /// The AWS SDK caches its clock correction per endpoint, so each case uses a different host name.
    /// </summary>
    [Theory]
    [InlineData(1, "ahead.test")]
    [InlineData(-1, "behind.test")]
    public async Task A_request_is_repeated_with_the_servers_time_if_the_clock_is_wrong(int hours, string host)
    {
        using var server = new S3StandIn { ClockOffset = TimeSpan.FromHours(hours) };
        List<BackupException> failures = [];
        var policy = RetryPolicy.ForNode with { OnRetry = failures.Add, Delay = static (_, _) => Task.CompletedTask };
        using var destination = new RetryingDestination(Open(server, ("backup-s3-endpoint", $"http://{host}")), policy);

        await destination.Write("a", new byte[1], Token);
        await destination.Write("b", new byte[1], Token);
        failures.ShouldHaveSingleItem().Message.ShouldContain("RequestTimeTooSkewed");

        server.ClockOffset = TimeSpan.Zero;
        (await destination.ListPage("", "", Token)).Files.Count.ShouldBe(2);
    }

    [Theory]
    [InlineData("\"0123456789abcdef0123456789abcdef\"")]
    [InlineData("\"CKih16GjycICEAE=\"")]
    [InlineData("W/\"0123456789abcdef0123456789abcdef\"")]
    public async Task An_ETag_does_not_have_to_be_the_MD5_of_the_content(string tag)
    {
        using var server = new S3StandIn { ETag = tag };
        using S3Destination destination = Open(server);
        using var content = new MemoryStream();

        await destination.Write("a", new byte[] { 1, 2, 3 }, Token);
        (await destination.Read("a", content, Token)).ShouldBeTrue();

        content.ToArray().ShouldBe([1, 2, 3]);
    }

    [Theory]
    [InlineData("auto", "storage.test")]
    [InlineData("path", "storage.test")]
    [InlineData("virtual-hosted", "bucket.storage.test")]
    public async Task The_addressing_setting_selects_path_or_virtual_hosted_style(string addressing, string host)
    {
        using var server = new S3StandIn();
        using S3Destination destination =
            Open(server, ("backup-s3-endpoint", "http://storage.test"), ("backup-s3-addressing", addressing));
        await destination.Write("a", new byte[1], Token);
        server.LastHost.ShouldBe(host);
        server.Objects.Keys.ShouldBe(["some/prefix/a"]);
    }

    [Fact]
    public async Task A_private_CA_is_trusted_only_if_configured_and_only_for_the_right_host()
    {
        using var directory = new TemporaryDirectory();
        using X509Certificate2 authority = Issue("authority", null), other = Issue("other", null);
        using X509Certificate2 certificate = Issue("storage.test", authority);
        File.WriteAllText(directory.File("ca.pem"), authority.ExportCertificatePem());
        File.WriteAllText(directory.File("other.pem"), other.ExportCertificatePem());
        using var server = new S3StandIn(certificate: certificate);

        await Write("storage.test", directory.File("ca.pem"));
        server.Objects.Count.ShouldBe(1);
        foreach ((string host, string file) in ((string, string)[])
            [("storage.test", ""), ("storage.test", directory.File("other.pem")),
                ("wrong.test", directory.File("ca.pem"))])
        {
            BackupException error = await Should.ThrowAsync<BackupException>(() => Write(host, file));
            error.Message.ShouldEndWith("set backup-s3-ca-file");
            error.IsTransient.ShouldBeFalse();
        }

        async Task Write(string host, string file)
        {
            using S3Destination destination =
                Open(server, ("backup-s3-endpoint", $"https://{host}"), ("backup-s3-ca-file", file));
            await destination.Write("a", new byte[1], Token);
        }
    }

    /// <summary>
    /// Opens a destination whose connections all go to the fake server, so that no host name is resolved.
    /// </summary>
    private static S3Destination Open(S3StandIn server, params (string Name, string Value)[] changes)
    {
        Dictionary<string, string> values = server.Settings;
        foreach ((string name, string value) in changes)
            values[name] = value;
        SettingValues settings = SettingSources.Read(values, new Dictionary<string, string>(), null);
        SocketsHttpHandler handler = S3Destination.HandlerFor(settings);
        handler.UseProxy = false;
        handler.ConnectCallback = async (_, cancelled) =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, server.Address.Port, cancelled);
            return new NetworkStream(socket, ownsSocket: true);
        };
        return new S3Destination(values["backup-destination"], settings, handler);
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(issuer is null, false, 0, true));
        if (issuer is null)
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 signed = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1]);
        return signed.CopyWithPrivateKey(key);
    }
}
