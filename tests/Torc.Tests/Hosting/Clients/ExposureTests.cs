using System.Net;
using Microsoft.AspNetCore.Connections;
using Torc.Hosting.Clients;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Tests.Hosting.Clients;

public sealed class ExposureTests
{
    [Theory]
    [InlineData("bind=127.0.0.1", true, "")]
    [InlineData("bind=::1", true, "")]
    [InlineData("bind=0.0.0.0", true, "clients peers")]
    [InlineData("bind=192.0.2.1", false, "peers")]
    [InlineData("bind=:: cluster-secret=long", true, "clients")]
    [InlineData("bind=0.0.0.0 tls-mode=required", true, "clients")]
    [InlineData("bind=0.0.0.0 tls-mode=required tls-auth-clients=yes", true, "")]
    [InlineData("bind=0.0.0.0 tls-mode=optional tls-auth-clients=yes", true, "clients peers")]
    public void An_unauthenticated_port_that_other_hosts_can_reach_causes_a_warning(string settings, bool needsNoPassword, string ports) =>
        string.Join(' ', Make(settings, needsNoPassword).Warnings().Select(static line => line.Split(' ')[0])).ShouldBe(ports);

    [Theory]
    [InlineData("yes", true, "192.0.2.7", false, true)]
    [InlineData("yes", true, "::ffff:192.0.2.7", false, true)]
    [InlineData("no", true, "192.0.2.7", false, false)]
    [InlineData("yes", false, "192.0.2.7", false, false)]
    [InlineData("yes", true, "192.0.2.7", true, false)]
    [InlineData("yes", true, "127.0.0.2", false, false)]
    [InlineData("yes", true, "::ffff:127.0.0.2", false, false)]
    [InlineData("yes", true, "::1", false, false)]
    public void Protected_mode_denies_unauthenticated_remote_clients(
        string mode, bool needsNoPassword, string from, bool hasCertificate, bool isDenied)
    {
        var client = new DefaultConnectionContext { RemoteEndPoint = new IPEndPoint(IPAddress.Parse(from), 1) };
        client.Features.Set(hasCertificate ? new CertificateIdentity(null) : null);
        Make($"protected-mode={mode}", needsNoPassword).Denies(client).ShouldBe(isDenied);
    }

    private static Exposure Make(string settings, bool needsNoPassword)
    {
        Dictionary<string, string> options = settings.Split(' ')
            .Select(static setting => setting.Split('='))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
        SettingValues values = SettingSources.Read(options, new Dictionary<string, string>(), null);
        return new Exposure(() => values) { IsOpen = () => needsNoPassword };
    }
}
