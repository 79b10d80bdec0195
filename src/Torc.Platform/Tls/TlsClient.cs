using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Torc.Platform.Sockets;

namespace Torc.Platform.Tls;

/// <summary>
/// The server was reachable, but one side rejected the other. The message gives the cause, and retrying does not help.
/// </summary>
internal sealed class TlsRejectedException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>The prefix of the error that a node sends before it closes a rejected connection.</summary>
    internal const string ErrorPrefix = "DENIED ";
}

/// <summary>
/// The client side of TLS, which nodes use to connect to each other and the <c>torc</c> commands use to connect to
/// nodes.
/// </summary>
/// <param name="Authorities">The trusted CAs, or null for the system's trust store.</param>
/// <param name="AuthoritiesName">How error messages refer to the trusted CAs.</param>
/// <param name="ClientCertificate">The client certificate to present if the server requests one, or null.</param>
internal sealed record TlsClient(X509Certificate2Collection? Authorities, string AuthoritiesName, SslStreamCertificateContext? ClientCertificate)
{
    internal static readonly SslProtocols Protocols =
        OperatingSystem.IsLinux() || OperatingSystem.IsWindowsVersionAtLeast(10, 0, 20_348)
            ? SslProtocols.Tls12 | SslProtocols.Tls13
            : SslProtocols.Tls12; // A .NET server has no TLS 1.3 on macOS or Windows 10.

    /// <summary>The name that the server's certificate must match. If it is empty, the dialed host is used.</summary>
    internal string ServerName { get; init; } = "";

    /// <summary>
    /// Accepts any server certificate from a trusted CA, regardless of its host names. Nodes change addresses, and
    /// reach each other under different names than clients use.
    /// </summary>
    internal bool SkipsNameCheck { get; init; }

    /// <summary>Accepts any certificate without verification.</summary>
    internal bool SkipsVerification { get; init; }

    /// <summary>Runs the handshake synchronously.</summary>
    /// <exception cref="TlsRejectedException">The handshake failed.</exception>
    internal void Handshake(SslStream ssl, string host)
    {
        string? problem = null;
        try
        {
            ssl.AuthenticateAsClient(Options(host, found => problem = found));
        }
        catch (Exception error)
        {
            throw Failure(problem, error); // OpenSSL errors can surface as any exception type.
        }
    }

    /// <summary>Runs the handshake asynchronously.</summary>
    internal async Task HandshakeAsync(SslStream ssl, string host, CancellationToken cancelled)
    {
        string? problem = null;
        try
        {
            await ssl.AuthenticateAsClientAsync(Options(host, found => problem = found), cancelled);
        }
        catch (Exception error) when (!cancelled.IsCancellationRequested)
        {
            throw Failure(problem, error);
        }
    }

    /// <summary>
    /// Creates an HTTP handler that sets up TLS in its connect callback, so URLs start with <c>http://</c> even with
    /// TLS. A handshake failure appears as the inner exception of the request's exception.
    /// </summary>
    /// <param name="getOptions">
    /// Called for each connection. Returns the TLS options, or null for plaintext, and whether to fall back to
    /// plaintext if TLS fails.
    /// </param>
    internal static SocketsHttpHandler Handler(Func<(TlsClient? Tls, bool MayBePlain)> getOptions) => new()
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        PooledConnectionLifetime = TimeSpan.FromSeconds(30), // so that new settings and certificates take effect
        ConnectTimeout = TlsPipe.HandshakeTimeout,
        ConnectCallback = async (context, cancelled) =>
        {
            (TlsClient? tls, bool mayBePlain) = getOptions();
            try
            {
                return await Connect(context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port, tls, cancelled);
            }
            catch (TlsRejectedException) when (mayBePlain)
            {
                return await Connect(context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port, null, cancelled);
            }
        },
    };

    private static async Task<Stream> Connect(string host, int port, TlsClient? tls, CancellationToken cancelled)
    {
        Stream plain = await HostDialer.Shared.ConnectStream(host, port, cancelled);
        if (tls is null)
            return plain;
        var ssl = new SslStream(plain);
        try
        {
            await tls.HandshakeAsync(ssl, host, cancelled);
            return ssl;
        }
        catch
        {
            await ssl.DisposeAsync();
            throw;
        }
    }

    private static TlsRejectedException Failure(string? problem, Exception error) =>
        new(problem ?? $"it did not answer with TLS; is TLS enabled on that port? "
            + $"({error.GetBaseException().Message.TrimEnd('.')})", error);

    private SslClientAuthenticationOptions Options(string host, Action<string?> onValidated)
    {
        string name = ServerName.Length > 0 ? ServerName : host;
        return new SslClientAuthenticationOptions
        {
            TargetHost = name,
            EnabledSslProtocols = Protocols,
            AllowRenegotiation = false,
            AllowTlsResume = false,
            ClientCertificateContext = ClientCertificate,
            CertificateChainPolicy = CertificateInfo.Policy(Authorities),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                string? problem = Validate(certificate as X509Certificate2, chain, errors, name);
                onValidated(problem);
                return problem is null;
            },
        };
    }

    private string? Validate(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string name)
    {
        const int hostsShownMax = 8;
        if (SkipsVerification)
            return null;
        if (certificate is null)
            return "it presented no certificate";
        if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) != 0)
            return $"its certificate {CertificateInfo.WhyRefused(certificate, chain, AuthoritiesName)}";
        if (SkipsNameCheck)
            return CertificateInfo.HasUsage(certificate, CertificateInfo.ServerAuth)
                ? null
                : $"its certificate {CertificateInfo.Name(certificate)} is not a node certificate";
        return errors == SslPolicyErrors.None
            ? null
            : $"its certificate {CertificateInfo.Name(certificate)} is not valid for {name}, only for: "
                + $"{string.Join(", ", CertificateInfo.Hosts(certificate).Take(hostsShownMax))}";
    }
}
