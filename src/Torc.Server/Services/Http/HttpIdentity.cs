using System.Net;
using Torc.Node.Clients.Access;
using Torc.Protocols.Resp;
using Torc.Server.Hosting;
using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Tls;

namespace Torc.Server.Services.Http;

/// <summary>Who wants commands run over HTTP.</summary>
/// <param name="IsGuest">See <see cref="HttpCommandGuard.IsGuest"/>.</param>
internal sealed record HttpIdentity(HttpContext Context, HttpCaller Login, CertificateIdentity? Certificate, bool IsGuest)
{
    internal HttpCommandGuard Visit
    {
        get
        {
            IHeaderDictionary headers = Context.Request.Headers;
            return new HttpCommandGuard
            {
                HasMark = headers.ContainsKey(HttpCommandGuard.Mark),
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

        // A node shows its certificate when it passes on a visitor's command, who is not to become the user that it names.
        return new HttpIdentity(context, login, certificate is { IsNode: true } ? certificate with { User = null } : certificate, host.Parts.Node.Access.NeedsNoPassword(login.Password is null ? "default" : login.User!));
    }

    /// <param name="host">Whose client it becomes.</param>
    /// <param name="door">As CLIENT LIST shows it.</param>
    /// <param name="ended">Ends a call that waits.</param>
    /// <param name="limits">The limits of each reply; null for the largest that a command can have.</param>
    internal HttpSession Open(NodeHost host, string door, CancellationToken ended, RespReplyLimits? limits = null)
    {
        string own = $"{new IPEndPoint(Context.Connection.LocalIpAddress ?? IPAddress.None, Context.Connection.LocalPort)}";
        var connection = new InnerConnection(host.OpenClient, host.Clients, Login.Address, own, Certificate, limits);
        return new HttpSession(connection, door, ended);
    }
}
