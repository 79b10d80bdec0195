using System.Net;
using Torc.Hosting.Clients;
using Torc.Platform.Settings;

namespace Torc.Services.Http;

/// <summary>
/// Decides, before login, whether an HTTP request may run commands. It rejects anyone whom the client port would
/// reject. It also has stricter rules, because a browser sends requests on behalf of any page, and the HTTP port is
/// often more widely reachable than the client port.
/// </summary>
internal sealed record HttpCommandGuard
{
    /// <summary>
    /// The custom header that prevents cross-site request forgery. A form cannot set it, and a cross-origin script
    /// needs a preflight request, which is refused.
    /// </summary>
    internal const string CsrfHeader = "Torc-Dashboard";

    internal required bool HasCsrfHeader { get; init; }

    /// <summary>The headers <c>Origin</c> and <c>Sec-Fetch-Site</c>, or empty.</summary>
    internal string Origin { get; init; } = "";

    internal string FetchSite { get; init; } = "";

    internal required HostString Host { get; init; }

    /// <summary>Whether the request arrived over loopback, with no proxy forwarding header.</summary>
    internal required bool IsLocal { get; init; }

    internal bool HasCertificate { get; init; }

    /// <summary>
    /// Whether the certificate belongs to a node. A node presents it when it forwards a user's request, so it satisfies
    /// the port's certificate requirement but proves nothing about the user.
    /// </summary>
    internal bool IsFromNode { get; init; }

    /// <summary>Whether the user can log in without a password, or with any password.</summary>
    internal required bool IsGuest { get; init; }

    private bool IsFromOtherSite => !HasCsrfHeader || (FetchSite.Length > 0
        ? FetchSite != "same-origin"
        : Origin.Length > 0 && !(Uri.TryCreate(Origin, UriKind.Absolute, out Uri? origin)
            && origin.Authority.Equals(Host.Value, StringComparison.OrdinalIgnoreCase)));

    /// <summary>Returns the reason for rejecting the request, or null if the user's ACL rules decide.</summary>
    /// <param name="allowsAnonymous">Whether the node requires no password.</param>
    internal string? Refusal(SettingValues settings, bool allowsAnonymous) => IsFromOtherSite
        ? "Commands are accepted only from the dashboard's own page."
        : settings.Get(DashboardSettings.Commands) == AnonymousAccessChoice.Off
            ? "Dashboard commands are disabled on this node: dashboard-commands is off."
        : GuestRefusal(settings, allowsAnonymous, DashboardSettings.Commands);

    /// <summary>
    /// Like <see cref="Refusal"/>, for a watch stream. It does not require the CSRF header, which a browser's
    /// EventSource cannot send. That is safe because a watch changes nothing, and another site cannot read the
    /// response.
    /// </summary>
    internal string? WatchRefusal(SettingValues settings, bool allowsAnonymous) =>
        settings.Get(DashboardSettings.Watch) == AnonymousAccessChoice.Off
        ? "Watching keys over HTTP is disabled on this node: http-watch is off."
        : PlaintextRefusal(settings) ?? GuestRefusal(settings, allowsAnonymous, DashboardSettings.Watch);

    /// <summary>Like <see cref="Refusal"/>, plus the conditions for access to keys and to every command.</summary>
    internal string? DataRefusal(SettingValues settings, bool allowsAnonymous) =>
        Refusal(settings, allowsAnonymous) ?? (settings.Get(DashboardSettings.Data) == AnonymousAccessChoice.Off
            ? "The key browser and the console are disabled on this node: dashboard-data is off."
            : PlaintextRefusal(settings) ?? GuestRefusal(settings, allowsAnonymous, DashboardSettings.Data));

    /// <summary>Like <see cref="Refusal"/>, for a GET request, whose answer another site cannot read.</summary>
    internal bool MaySeeKeyNames(SettingValues settings, bool allowsAnonymous) =>
        settings.Get(DashboardSettings.Commands) != AnonymousAccessChoice.Off
        && GuestRefusal(settings, allowsAnonymous, DashboardSettings.Commands) is null;

    private string? PlaintextRefusal(SettingValues settings) =>
        !IsLocal && TlsSettings.ModeOf(settings, TlsSettings.Clients) == TlsMode.Required
            && TlsSettings.ModeOf(settings, TlsSettings.Http) != TlsMode.Required
        ? $"This node requires TLS from clients, but its HTTP port does not. See the setting {TlsSettings.Http.Name}."
        : null;

    private string? GuestRefusal(SettingValues settings, bool allowsAnonymous, Setting<AnonymousAccessChoice> guests)
    {
        if (HasCertificate)
            return IsFromNode ? PasswordlessRefusal(settings, guests) : null;
        if (TlsSettings.ModeOf(settings, TlsSettings.Clients) == TlsMode.Required && settings.Get(TlsSettings.ClientCertificates) == CertificateRequirement.Yes)
            return "This node requires a client certificate, but this browser presented none. Set tls-auth-http = "
                + "optional to make the HTTP port request one.";
        if (allowsAnonymous && !IsLocal && settings.Get(TlsSettings.ProtectedMode) == SwitchChoice.On)
            return $"{Exposure.ProtectedModeError}.";
        return PasswordlessRefusal(settings, guests);
    }

    private string? PasswordlessRefusal(SettingValues settings, Setting<AnonymousAccessChoice> guests)
    {
        if (!IsGuest)
            return null;
        if (!IsLocal && settings.Get(guests) != AnonymousAccessChoice.Any)
            return $"Without a password, commands are accepted only from the node's own machine. Set a password for "
                + $"the cluster, or set {guests.Name} = any.";
        return IsOwnName(settings)
            ? null
            : "Without a password, commands are refused if the URL has a host name that the node does not recognize as "
                + "its own. Use the node's address, or set a password for the cluster.";
    }

    /// <summary>
    /// Whether the Host header is an IP address or one of the node's own names. The owner of any other name could point
    /// it at this node to make a malicious page same-origin (DNS rebinding).
    /// </summary>
    private bool IsOwnName(SettingValues settings) =>
        IPAddress.TryParse(Host.Host, out _) || Host.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || Host.Host.Equals(settings.AdvertisedHost, StringComparison.OrdinalIgnoreCase);
}
