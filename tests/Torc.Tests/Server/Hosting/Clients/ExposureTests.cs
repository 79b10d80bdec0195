using System.Net;
using Microsoft.AspNetCore.Connections;
using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Tls;

namespace Torc.Tests.Server.Hosting.Clients;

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
    public void A_port_that_is_open_to_others_is_warned_of(string settings, bool isOpen, string ports) =>
        string.Join(' ', Make(settings, isOpen).Warnings().Select(static line => line.Split(' ')[0])).ShouldBe(ports);

    [Theory]
    [InlineData("yes", true, "192.0.2.7", false, true)]
    [InlineData("yes", true, "::ffff:192.0.2.7", false, true)]
    [InlineData("no", true, "192.0.2.7", false, false)]
    [InlineData("yes", false, "192.0.2.7", false, false)]
    [InlineData("yes", true, "192.0.2.7", true, false)]
    [InlineData("yes", true, "127.0.0.2", false, false)]
    [InlineData("yes", true, "::ffff:127.0.0.2", false, false)]
    [InlineData("yes", true, "::1", false, false)]
    public void Protected_mode_denies_who_comes_from_elsewhere_and_has_to_prove_nothing(
        string mode, bool isOpen, string from, bool isCertified, bool isDenied)
    {
        var client = new DefaultConnectionContext { RemoteEndPoint = new IPEndPoint(IPAddress.Parse(from), 1) };
        client.Features.Set(isCertified ? new CertificateIdentity(null) : null);
        Make($"protected-mode={mode}", isOpen).Denies(client).ShouldBe(isDenied);
    }

    private static Exposure Make(string settings, bool isOpen)
    {
        Dictionary<string, string> options = settings.Split(' ')
            .Select(static setting => setting.Split('='))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
        SettingValues values = SettingSources.Read(options, new Dictionary<string, string>(), null);
        return new Exposure(() => values) { IsOpen = () => isOpen };
    }
}
