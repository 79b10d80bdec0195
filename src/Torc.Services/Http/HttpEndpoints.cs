using Microsoft.AspNetCore.Http.HttpResults;
using Torc.Platform.Metrics;
using Torc.Services.Dashboard;
using Torc.Services.Health;

namespace Torc.Services.Http;

/// <summary>
/// The HTTP routes: health probes for an orchestrator, metrics for Prometheus, and status for the dashboard and <c>torc
/// status</c>. Only <see cref="CommandEndpoints"/> changes any state. <see cref="HttpAuthorization"/> guards everything
/// except the probes and the dashboard's files. HEAD is handled like GET, without the body.
/// </summary>
public static class HttpEndpoints
{
    private static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>The description of each route in the help text.</summary>
    private static readonly (string Path, string Meaning)[] Routes =
    [
        ("/", "the dashboard, in a browser"),
        ("/healthz", "200 while the process responds"),
        ("/readyz", "200 while the node accepts commands, otherwise 503 with the reason"),
        ("/startz", "like /readyz, but also 200 if the node is only waiting for other nodes to start"),
        ("/metrics", "metrics in the Prometheus format"),
        ("/v1/node", "this node, as JSON"),
        ("/v1/status", "all nodes, as JSON"),
        ("/v1/ring", "partitions and their replicas, as JSON"),
        (WatchEndpoint.Path, "?prefix=P: changes to the keys with a prefix, as server-sent events"),
    ];

    private static string Listing { get; } = string.Concat(Routes.Select(static route => $"  {route.Path,-12}{route.Meaning}\n"));

    public static void Map(
        IEndpointRouteBuilder routes, INodeReport node, ClusterStatusCollector collector,
        Func<HttpContext, IReadOnlyList<UntaggedKeysStatus>> untaggedKeysFor)
    {
        // Liveness only means that the process responds, so that a node is not restarted while it waits for peers.
        MapRoute("/healthz", static () => TypedResults.Text("ok\n"));
        MapRoute("/readyz", () => ProbeResult(node.NotReadyBecause, node.Limitation is { } limitation ? $"ready, but {limitation}\n" : "ready\n"));
        MapRoute("/startz", () => ProbeResult(node.NotStartedBecause, "started\n"));
        MapRoute("/metrics", () => Metrics(node)).WithMetadata(new RequiresCommand("info"));
        MapRoute("/v1/node", (HttpRequest request) =>
            TypedResults.Json(node.Self(HistorySeconds(request)), StatusJson.Default.NodeStatus))
            .WithMetadata(new RequiresCommand("info"));
        MapRoute("/v1/status", async (HttpRequest request, CancellationToken cancelled) =>
        {
            int seconds = HistorySeconds(request);
            ClusterStatus known = node.Cluster() with { UntaggedKeys = untaggedKeysFor(request.HttpContext) };
            ClusterStatus status =
                await collector.Complete(known, node.Self(seconds), request.Headers.Authorization, cancelled, seconds);
            return TypedResults.Json(status, StatusJson.Default.ClusterStatus);
        }).WithMetadata(new RequiresCommand("info"));
        MapRoute("/v1/ring", Results<JsonHttpResult<RingStatus>, ContentHttpResult> () => node.Ring() is { } ring
            ? TypedResults.Json(ring, StatusJson.Default.RingStatus)
            : Unavailable("the cluster has not formed yet")).WithMetadata(new RequiresCommand("cluster|slots"));
        MapRoute("/", ServeRoot);
        MapRoute("/dashboard/{file:file}", static (string file, HttpResponse response) => DashboardPage.Serve(file, response));

        RouteHandlerBuilder MapRoute(string path, Delegate handler) => routes.MapMethods(path, Methods, handler);
    }

    /// <summary>
    /// Middleware that returns a helpful error for an unknown path or an unsupported method. It must run between
    /// routing and the endpoints.
    /// </summary>
    public static async Task CheckRoute(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint() is null)
        {
            await Refuse(context, StatusCodes.Status404NotFound, "no such path. Torc answers GET and HEAD at\n"
                + Listing);
            return;
        }
        bool takesCommands = CommandEndpoints.Serves(context.Request.Path.Value);
        string[] methods = takesCommands ? [HttpMethods.Post] : Methods;
        if (methods.Contains(context.Request.Method))
        {
            try
            {
                await next(context);
            }
            catch (ObjectDisposedException) when (!context.Response.HasStarted)
            {
                await Refuse(context, StatusCodes.Status503ServiceUnavailable, "the node is shutting down\n");
            }
            return;
        }
        context.Response.Headers.Allow = string.Join(", ", methods);
        await Refuse(context, StatusCodes.Status405MethodNotAllowed, $"use {string.Join(" or ", methods)} for this path\n");
    }

    internal static Task Refuse(HttpContext context, int code, string text)
    {
        context.Response.StatusCode = code;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text, context.RequestAborted);
    }

    private static IResult ServeRoot(HttpContext context)
    {
        context.Response.Headers.Vary = "Accept";
        return DashboardPage.AcceptsHtml(context.Request)
            ? DashboardPage.Serve(DashboardPage.Index, context.Response)
            : TypedResults.Text("Torc answers GET and HEAD at\n" + Listing);
    }

    /// <summary>Returns the requested length of the load history, or 0.</summary>
    private static int HistorySeconds(HttpRequest request) => int.TryParse(request.Query["seconds"], out int seconds) ? Math.Max(seconds, 0) : 0;

    private static ContentHttpResult ProbeResult(string? problem, string okText) => problem is null ? TypedResults.Text(okText) : Unavailable(problem);

    private static ContentHttpResult Metrics(INodeReport node)
    {
        var writer = new PrometheusWriter();
        node.WriteMetrics(writer);
        return TypedResults.Text(writer.ToString(), PrometheusWriter.ContentType);
    }

    private static ContentHttpResult Unavailable(string reason) =>
        TypedResults.Text(reason + "\n", statusCode: StatusCodes.Status503ServiceUnavailable);
}
