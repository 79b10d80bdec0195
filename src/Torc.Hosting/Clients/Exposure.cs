using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Hosting.Clients;

/// <summary>
/// Determines whether other machines can access the node without authentication. It produces the security warnings, and
/// enforces protected mode.
/// </summary>
/// <param name="settings">Returns the current settings.</param>
internal sealed class Exposure(Func<SettingValues> settings)
{
    /// <summary>The error message for a client that protected mode rejects, without the leading error code.</summary>
    internal const string ProtectedModeError =
        "Torc is running in protected mode: no password is set, so it accepts only clients on its own machine. "
        + "On that machine, set a password with 'torc cli config set requirepass PASSWORD' and 'torc cli config "
        + "rewrite', or allow all clients with 'torc cli config set protected-mode no'";

    /// <summary>
    /// Returns whether clients can currently connect without a password. Set after the node is created.
    /// </summary>
    internal Func<bool> IsOpen { get; set; } = static () => true;

    /// <summary>
    /// Returns a warning, with its remedy, for each kind of port that other machines can reach without authentication.
    /// </summary>
    internal IEnumerable<string> Warnings()
    {
        SettingValues now = settings();
        if (now.BindAddresses.FirstOrDefault(static address => !address.IsLoopback)?.Host is not { } bind)
            yield break;
        bool requiresCertificates = TlsSettings.ModeOf(now, TlsSettings.Clients) == TlsMode.Required
            && now.Get(TlsSettings.ClientCertificates) == CertificateRequirement.Yes;
        if (IsOpen() && !requiresCertificates)
        {
            string consequence = now.Get(TlsSettings.ProtectedMode) == SwitchChoice.On
                ? "protected mode refuses clients on other machines"
                : "anyone who can reach that port can read and change all data";
            yield return $"clients are accepted at {new HostAndPort(bind, now.Get(SettingTable.Port))} without a "
                + $"password or certificate: {consequence}. Add the setting 'requirepass = PASSWORD'";
        }
        if (now.ClusterSecrets.Count == 0 && TlsSettings.ModeOf(now, TlsSettings.Peers) != TlsMode.Required)
        {
            yield return $"peers are accepted at {new HostAndPort(bind, now.Get(SettingTable.PeerPort))} without a "
                + "cluster secret or certificate: anyone who can reach that port can read and change all data. "
                + "Set the same 'cluster-secret = SECRET' on every node, or use certificates with 'tls-peers = "
                + "required'";
        }
    }

    /// <summary>Returns whether protected mode rejects a new client.</summary>
    internal bool Denies(ConnectionContext client) =>
        settings().Get(TlsSettings.ProtectedMode) == SwitchChoice.On
        && client.LocalEndPoint is not UnixDomainSocketEndPoint
        && !(client.RemoteEndPoint is IPEndPoint remote && IsLoopback(remote.Address))
        && client.Features.Get<CertificateIdentity>() is null
        && IsOpen();

    internal static bool IsLoopback(IPAddress address) => IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
}
