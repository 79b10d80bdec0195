using System.Net;
using Torc.Node.Access;
using Torc.Server.Hosting;
using Torc.Server.Http;
using Torc.Server.Sql;
using Torc.Server.Tls;

namespace Torc.Server.Dashboard;

/// <summary>Who wants commands run over HTTP.</summary>
/// <param name="IsGuest">See <see cref="Visit.IsGuest"/>.</param>
internal sealed record Caller(HttpContext Context, HttpCaller Login, CertifiedVisitor? Certificate, bool IsGuest)
{
    internal Visit Visit
    {
        get
        {
            IHeaderDictionary headers = Context.Request.Headers;
            return new Visit
            {
                HasMark = headers.ContainsKey(Visit.Mark),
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

    internal static Caller Of(HttpContext context, NodeHost host)
    {
        HttpCaller login = HttpGate.CallerOf(context);
        CertifiedVisitor? certificate = context.Features.Get<CertifiedVisitor>();

        // A node shows its certificate when it passes on a visitor's command, who is not to become the user that it names.
        return new Caller(context, login, certificate is { IsNode: true } ? certificate with { User = null } : certificate, host.Parts.Node.Access.NeedsNoPassword(login.Password is null ? "default" : login.User!));
    }

    /// <param name="host">Whose client it becomes.</param>
    /// <param name="door">As CLIENT LIST shows it.</param>
    /// <param name="ended">Ends a call that waits.</param>
    internal VisitorSession Open(NodeHost host, string door, CancellationToken ended)
    {
        string own = $"{new IPEndPoint(Context.Connection.LocalIpAddress ?? IPAddress.None, Context.Connection.LocalPort)}";
        return new VisitorSession(new InnerConnection(host.OpenClient, host.Parts.Clients, Login.Address, own, Certificate), door, ended);
    }
}
