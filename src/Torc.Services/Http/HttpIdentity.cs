using System.Net;
using Torc.Hosting;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Services.Http;

/// <summary>The identity of a caller that runs commands over HTTP.</summary>
/// <param name="IsGuest">Whether the user can log in without a password.</param>
internal sealed record HttpIdentity(HttpContext Context, HttpCaller Login, CertificateIdentity? Certificate, bool IsGuest)
{
    internal HttpCommandGuard Guard
    {
        get
        {
            IHeaderDictionary headers = Context.Request.Headers;
            return new HttpCommandGuard
            {
                HasCsrfHeader = headers.ContainsKey(HttpCommandGuard.CsrfHeader),
                Origin = headers.Origin.ToString(),
                FetchSite = headers["Sec-Fetch-Site"].ToString(),
                Host = Context.Request.Host,
                IsLocal = Context.Connection.RemoteIpAddress is { } address && Exposure.IsLoopback(address)
                    && !headers.ContainsKey("Forwarded") && !headers.ContainsKey("X-Forwarded-For") && !headers.ContainsKey("X-Real-IP"),
                HasCertificate = Certificate is not null,
                IsFromNode = Certificate is { IsNode: true },
                IsGuest = IsGuest,
            };
        }
    }

    internal static HttpIdentity Of(HttpContext context, NodeHost host)
    {
        HttpCaller login = HttpAuthorization.CallerOf(context);
        CertificateIdentity? certificate = context.Features.Get<CertificateIdentity>();

        // A node presents its own certificate when it forwards a command, so the original caller must not be logged in
        // as the user that this certificate names.
        return new HttpIdentity(
            context, login, certificate is { IsNode: true } ? certificate with { User = null } : certificate,
            host.Parts.Node.Access.NeedsNoPassword(login.Password is null ? "default" : login.User!));
    }

    /// <param name="host">The node on which to open the session.</param>
    /// <param name="libraryName">The library name that CLIENT LIST shows for the session.</param>
    /// <param name="cancelled">Closes the session, which aborts any pending call.</param>
    /// <param name="limits">The limits of each reply; null for the largest that a command can have.</param>
    internal HttpSession Open(NodeHost host, string libraryName, CancellationToken cancelled, RespReplyLimits? limits = null)
    {
        string localAddress = $"{new IPEndPoint(Context.Connection.LocalIpAddress ?? IPAddress.None, Context.Connection.LocalPort)}";
        var connection = new InnerConnection(host.OpenClient, host.Clients, Login.Address, localAddress, Certificate, limits);
        return new HttpSession(connection, libraryName, cancelled);
    }
}
