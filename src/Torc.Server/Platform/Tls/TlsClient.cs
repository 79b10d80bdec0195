using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Torc.Server.Platform.Sockets;

namespace Torc.Server.Platform.Tls;

/// <summary>A server was reached, and it and this side do not take each other. The message names the cause; to try again changes nothing.</summary>
internal sealed class TlsRejectedException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>The first word of the error with which a node closes a connection that it does not take.</summary>
    internal const string Word = "DENIED ";
}

/// <summary>TLS of the side that opens a connection: a node towards another, and the commands of <c>torc</c>.</summary>
/// <param name="Authorities">Whose certificates are believed; null: those of the system.</param>
/// <param name="Trusted">What they are called in messages.</param>
/// <param name="Own">Is shown to a server that asks; may be null.</param>
internal sealed record TlsClient(X509Certificate2Collection? Authorities, string Trusted, SslStreamCertificateContext? Own)
{
    internal const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>The name that the server's certificate has to have; empty: the host that was dialled.</summary>
    internal string ServerName { get; init; } = "";

    /// <summary>Any certificate of the authorities for a server will do. Nodes move, and find each other by other names than clients use.</summary>
    internal bool TakesAnyName { get; init; }

    /// <summary>Every certificate will do.</summary>
    internal bool TakesAnything { get; init; }

    /// <summary>The handshake, for who may block.</summary>
    /// <exception cref="TlsRejectedException">It failed.</exception>
    internal void Greet(SslStream ssl, string host)
    {
        string? problem = null;
        try
        {
            ssl.AuthenticateAsClient(Options(host, found => problem = found));
        }
        catch (Exception error)
        {
            throw Failure(problem, error); // What OpenSSL refuses may come as any type.
        }
    }

    /// <summary>The same for who may not.</summary>
    internal async Task GreetAsync(SslStream ssl, string host, CancellationToken cancelled)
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
    /// For HTTP. TLS is a matter of the connection here, so that addresses begin with <c>http://</c> either way. A handshake that failed is the inner exception of
    /// the request's.
    /// </summary>
    /// <param name="now">Asked for each connection: its TLS, or null for none; and whether a plain one is to follow when TLS fails.</param>
    internal static SocketsHttpHandler Handler(Func<(TlsClient? Tls, bool MayBePlain)> now) => new()
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        PooledConnectionLifetime = TimeSpan.FromSeconds(30), // so that other settings and certificates come to count
        ConnectTimeout = TlsPipe.HandshakePatience,
        ConnectCallback = async (context, cancelled) =>
        {
            (TlsClient? tls, bool mayBePlain) = now();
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
            await tls.GreetAsync(ssl, host, cancelled);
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

    private SslClientAuthenticationOptions Options(string host, Action<string?> judged)
    {
        string name = ServerName.Length > 0 ? ServerName : host;
        return new SslClientAuthenticationOptions
        {
            TargetHost = name,
            EnabledSslProtocols = Protocols,
            AllowRenegotiation = false,
            AllowTlsResume = false,
            ClientCertificateContext = Own,
            CertificateChainPolicy = CertificateInfo.Policy(Authorities),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                string? problem = Judge(certificate as X509Certificate2, chain, errors, name);
                judged(problem);
                return problem is null;
            },
        };
    }

    private string? Judge(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string name)
    {
        const int hostsShownMax = 8;
        if (TakesAnything)
            return null;
        if (certificate is null)
            return "it presented no certificate";
        if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) != 0)
            return $"its certificate {CertificateInfo.WhyRefused(certificate, chain, Trusted)}";
        if (TakesAnyName)
            return CertificateInfo.Names(certificate, CertificateInfo.ForServers)
                ? null
                : $"its certificate {CertificateInfo.Name(certificate)} is not a node certificate";
        return errors == SslPolicyErrors.None
            ? null
            : $"its certificate {CertificateInfo.Name(certificate)} is not valid for {name}, only for: "
                + $"{string.Join(", ", CertificateInfo.Hosts(certificate).Take(hostsShownMax))}";
    }
}
