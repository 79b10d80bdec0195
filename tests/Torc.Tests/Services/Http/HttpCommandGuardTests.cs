using Microsoft.AspNetCore.Http;
using Torc.Platform.Settings;
using Torc.Services.Http;

namespace Torc.Tests.Services.Http;

/// <summary>
/// Tests which HTTP requests may run commands. A guest is a caller who needs no password. <c>hasMark</c> means that the
/// request has the custom header that the dashboard sends to prevent cross-site request forgery.
/// </summary>
public sealed class HttpCommandGuardTests
{
    private static readonly HttpCommandGuard Guest = new() { HasCsrfHeader = true, Host = new HostString("127.0.0.1:8379"), IsLocal = true, IsGuest = true };
    private static readonly HttpCommandGuard RemoteUser = Guest with { Host = new HostString("torc.example.org"), IsLocal = false, IsGuest = false };

    [Theory]
    [InlineData(true, "", "", true)]
    [InlineData(true, "http://127.0.0.1:8379", "", true)]
    [InlineData(true, "https://before.a.proxy.example", "same-origin", true)]
    [InlineData(false, "", "", false)]
    [InlineData(true, "http://other.example", "", false)]
    [InlineData(true, "http://127.0.0.1:3000", "", false)]
    [InlineData(true, "null", "", false)]
    [InlineData(true, "", "same-site", false)]
    [InlineData(true, "http://127.0.0.1:8379", "cross-site", false)]
    public void Only_same_origin_requests_are_allowed_even_for_authenticated_users(bool hasMark, string origin, string site, bool isAllowed) =>
        (Refusal(Guest with { HasCsrfHeader = hasMark, Origin = origin, FetchSite = site, IsGuest = false, HasCertificate = true }) is null).ShouldBe(isAllowed);

    [Theory]
    [InlineData("localhost:8379", true)]
    [InlineData("[::1]:8379", true)]
    [InlineData("10.0.0.1", true)]
    [InlineData("DB1.example.org:8379", true)]
    [InlineData("rebound.example:8379", false)]
    [InlineData("127.0.0.1.rebound.example", false)]
    [InlineData("", false)]
    public void A_guest_must_use_an_IP_address_or_a_host_name_of_the_node(string host, bool isAllowed) =>
        (Refusal(Guest with { Host = new HostString(host) }, "advertise=db1.example.org", "dashboard-commands=any") is null).ShouldBe(isAllowed);

    [Fact]
    public void A_remote_guest_is_allowed_only_if_enabled_and_never_in_protected_mode()
    {
        HttpCommandGuard remote = Guest with { IsLocal = false };
        Refusal(remote)!.ShouldContain("dashboard-commands = any");
        Refusal(remote, "dashboard-commands=any").ShouldBeNull();
        Refusal(remote, "dashboard-commands=any", "protected-mode=yes")!.ShouldContain("protected mode");
        Refusal(Guest, "protected-mode=yes").ShouldBeNull();
    }

    [Fact]
    public void A_user_with_a_password_is_allowed_under_the_same_rules_as_a_RESP_client()
    {
        Refusal(RemoteUser).ShouldBeNull();
        Refusal(RemoteUser, "protected-mode=yes")!.ShouldContain("protected mode");
        RemoteUser.Refusal(Settings("protected-mode=yes"), allowsAnonymous: false).ShouldBeNull();
        Refusal(RemoteUser, "dashboard-commands=off")!.ShouldContain("is off");
    }

    [Fact]
    public void The_HTTP_port_does_not_bypass_required_client_certificates()
    {
        string[] mutualTls = ["tls-clients=required", "tls-auth-clients=yes", "dashboard-commands=any"];
        Refusal(Guest, mutualTls)!.ShouldContain("certificate");
        Refusal(RemoteUser, mutualTls)!.ShouldContain("certificate");
        Refusal(Guest with { HasCertificate = true, IsLocal = false }, mutualTls).ShouldBeNull();
    }

    [Fact]
    public void Access_to_data_needs_both_settings_and_the_TLS_that_clients_need()
    {
        HttpCommandGuard remote = Guest with { IsLocal = false };
        Data(Guest).ShouldBeNull();
        Data(Guest with { HasCsrfHeader = false })!.ShouldContain("own page");
        Data(remote, "protected-mode=no", "dashboard-commands=any")!.ShouldContain("dashboard-data = any");
        Data(remote, "protected-mode=no", "dashboard-data=any")!.ShouldContain("dashboard-commands = any");
        Data(remote, "protected-mode=no", "dashboard-commands=any", "dashboard-data=any").ShouldBeNull();
        Data(RemoteUser, "dashboard-data=off")!.ShouldContain("dashboard-data is off");
        Data(RemoteUser, "dashboard-commands=off")!.ShouldContain("dashboard-commands is off");
        Data(RemoteUser, "tls-clients=required", "tls-auth-clients=no", "tls-http=optional")!.ShouldContain("TLS");

        static string? Data(HttpCommandGuard request, params string[] settings) =>
            request.DataRefusal(Settings(settings), allowsAnonymous: request.IsGuest);
    }

    internal static SettingValues Settings(params string[] given) =>
        SettingSources.Read(
            given.Select(static setting => setting.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]),
            new Dictionary<string, string>(), null);

    private static string? Refusal(HttpCommandGuard request, params string[] settings) => request.Refusal(Settings(settings), allowsAnonymous: true);
}
