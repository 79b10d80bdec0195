using System.Text;
using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>Describes how one kind of port (clients, peers or HTTP) uses TLS.</summary>
/// <param name="Name">The port's name in messages and metrics.</param>
/// <param name="ModeSetting">The setting that decides whether the port uses TLS.</param>
/// <param name="ClientAuth">
/// The setting that decides whether clients must present a certificate. Null for the peer port, which always requires
/// one.
/// </param>
/// <param name="Refusal">Formats the reason for a rejection as an error in the port's protocol.</param>
internal sealed record TlsPort(string Name, Setting<TlsMode> ModeSetting, Setting<CertificateRequirement>? ClientAuth, Func<string, string> Refusal)
{
    /// <summary>
    /// In TLS 1.3, a client does not learn from the handshake whether its certificate was accepted. The peer port
    /// therefore sends one line after the handshake: "+", or "-" followed by the reason.
    /// </summary>
    internal const char Accepted = '+', Refused = '-';

    internal static TlsPort Clients { get; } = new(
        "clients", TlsSettings.Clients, TlsSettings.ClientCertificates,
        static reason => $"-{TlsRejectedException.ErrorPrefix}{reason}\r\n");

    internal static TlsPort Peers { get; } = new("peers", TlsSettings.Peers, null, static reason => $"{Refused}{reason}\n");

    internal static TlsPort Http { get; } = new("HTTP", TlsSettings.Http, TlsSettings.HttpCertificates, static reason =>
        $"HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain; charset=utf-8\r\n"
        + $"Content-Length: {Encoding.UTF8.GetByteCount(reason) + 1}\r\nConnection: close\r\n\r\n{reason}\n");

    internal bool IsPeerPort => ClientAuth is null;

    /// <summary>Replaces <see cref="Refusal"/> for a binary protocol.</summary>
    internal Func<string, byte[]>? BinaryRefusal { get; init; }

    internal byte[] EncodeRefusal(string reason) => BinaryRefusal?.Invoke(reason) ?? Encoding.UTF8.GetBytes(Refusal(reason));
}

/// <summary>A Kestrel connection feature that is set when the client has presented a valid certificate.</summary>
/// <param name="User">
/// The user to log in as, or null if certificate login is off or the certificate names no user.
/// </param>
internal sealed record CertificateIdentity(string? User)
{
    /// <summary>Whether the certificate is a node certificate.</summary>
    internal bool IsNode { get; init; }
}
