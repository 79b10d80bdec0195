using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Services.Http;

/// <summary>
/// Marks a route that exposes the same data as a command such as <c>info</c>, and therefore requires permission to run
/// that command.
/// </summary>
public sealed record RequiresCommand(string Command);

/// <summary>
/// Authenticates and authorizes HTTP requests. It uses Basic authentication (RFC 7617) with the same users and
/// passwords as Redis clients, or else the user named by the client certificate.
/// </summary>
internal sealed class HttpAuthorization(AccessControl access, LiveSettings live, PauseBarrier barrier)
{
    internal const string Challenge = "Basic realm=\"torc\", charset=\"UTF-8\"";

    /// <summary>
    /// Middleware that delays a request after the process was paused (by a VM freeze, for example), because the node's
    /// ACL users may be stale. It applies only to routes that depend on users, so health probes never wait.
    /// </summary>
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

    /// <summary>
    /// Middleware that enforces <see cref="RequiresCommand"/>. It must run between routing and the endpoints.
    /// </summary>
    internal Task Guard(HttpContext context, RequestDelegate next)
    {
        HttpAuthChoice choice = live.Current.Get(UserSettings.HttpAuth);
        if (choice == HttpAuthChoice.No || context.GetEndpoint()?.Metadata.GetMetadata<RequiresCommand>() is not { } route)
            return next(context);
        // A node that collects status for a certificate-authenticated user has no password to forward.
        if (context.Request.Path == "/v1/node" && context.Features.Get<CertificateIdentity>() is { IsNode: true })
            return next(context);
        switch (access.Authorize(CallerOf(context), route.Command, honorsRequirePass: choice == HttpAuthChoice.Yes, HostClock.Now))
        {
            case HttpVerdict.Allowed:
                return next(context);
            case HttpVerdict.Forbidden:
                return HttpEndpoints.Refuse(context, StatusCodes.Status403Forbidden,
                    $"this path requires permission to run '{route.Command}', which this user does not have\n");
            default:
                // The dashboard has its own login form, so do not trigger the browser's password dialog.
                if (!context.Request.Headers.ContainsKey(HttpCommandGuard.CsrfHeader))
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
        return colon < 0
            ? new HttpCaller(address, null, null)
            : new HttpCaller(address, colon == 0 ? "default" : Encoding.UTF8.GetString(login, 0, colon),
            login[(colon + 1)..length]);
    }
}
