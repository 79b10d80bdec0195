using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Torc.Node.Clients.Access;
using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Tls;

namespace Torc.Server.Services.Http;

/// <summary>Marks a route that tells what a command tells, such as <c>info</c>: it takes the right to that.</summary>
public sealed record RequiresCommand(string Command);

/// <summary>Users over HTTP: Basic authentication (RFC 7617) with the names and passwords of Redis clients, else the user whom a certificate names.</summary>
internal sealed class HttpAuthorization(AccessControl access, LiveSettings live, PauseBarrier barrier)
{
    internal const string Challenge = "Basic realm=\"torc\", charset=\"UTF-8\"";

    /// <summary>Applies <see cref="PauseCheck"/> to every route that depends on users. Probes never wait.</summary>
    internal async Task WaitAfterPause(HttpContext context, RequestDelegate next)
    {
        bool dependsOnUsers = context.GetEndpoint() is RouteEndpoint route
            && (route.Metadata.GetMetadata<RequiresCommand>() is not null
                || route.RoutePattern.RawText is WatchEndpoint.Path
                || CommandEndpoints.Serves(route.RoutePattern.RawText));
        var pause = new PauseCheck(barrier, context.Features);
        if (dependsOnUsers && pause.IsDue && !await pause.WaitAndAdmit(CancellationToken.None))
            context.Abort();
        else
            await next(context);
    }

    /// <summary>To be used between routing and the routes.</summary>
    internal Task Guard(HttpContext context, RequestDelegate next)
    {
        HttpAuthChoice choice = live.Now.Get(UserSettings.HttpAuth);
        if (choice == HttpAuthChoice.No || context.GetEndpoint()?.Metadata.GetMetadata<RequiresCommand>() is not { } route)
            return next(context);
        // A node that asks for a visitor with a certificate has no password of that one to pass on.
        if (context.Request.Path == "/v1/node" && context.Features.Get<CertificateIdentity>() is { IsNode: true })
            return next(context);
        switch (access.Authorize(CallerOf(context), route.Command, heedsPassword: choice == HttpAuthChoice.Yes, HostClock.Now))
        {
            case HttpVerdict.Allowed:
                return next(context);
            case HttpVerdict.Forbidden:
                return HttpEndpoints.Refuse(context, StatusCodes.Status403Forbidden,
                    $"this path requires permission to run '{route.Command}', which this user does not have\n");
            default:
                // The dashboard has a form of its own, and the browser is not to ask.
                if (!context.Request.Headers.ContainsKey(HttpCommandGuard.Mark))
                    context.Response.Headers.WWWAuthenticate = Challenge;
                return HttpEndpoints.Refuse(context, StatusCodes.Status401Unauthorized,
                    $"log in with the name and password of a user who may run '{route.Command}'\n");
        }
    }

    internal static HttpCaller CallerOf(HttpContext context)
    {
        string address = context.Connection.RemoteIpAddress is { } host ? new IPEndPoint(host, context.Connection.RemotePort).ToString() : "";
        if (!AuthenticationHeaderValue.TryParse(context.Request.Headers.Authorization, out AuthenticationHeaderValue? header)
            || !header.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase) || header.Parameter is not { } encoded)
            return new HttpCaller(address, context.Features.Get<CertificateIdentity>()?.User, null);
        byte[] login = new byte[encoded.Length];
        int colon = Convert.TryFromBase64String(encoded, login, out int length) ? Array.IndexOf(login, (byte)':', 0, length) : -1;
        return colon < 0 ? new HttpCaller(address, null, null) : new HttpCaller(address, colon == 0 ? "default" : Encoding.UTF8.GetString(login, 0, colon), login[(colon + 1)..length]);
    }
}
