using Torc.Base;
using Torc.Hosting;
using Torc.Platform.Text;
using Torc.Protocols.Resp;
using Torc.Sql;

namespace Torc.Services.Http;

/// <summary>
/// Serves TORC.WATCH as server-sent events. Each reply becomes one event, whose ID is its revision. The listener holds
/// a client session with its user's permissions for as long as it is connected. Responses have no CORS headers, so
/// other sites cannot read them.
/// </summary>
/// <param name="host">The node that runs the commands.</param>
/// <param name="listenersMax">
/// The maximum number of listeners. It is below the HTTP connection limit, to leave room for health probes.
/// </param>
internal sealed class WatchEndpoint(NodeHost host, int listenersMax)
{
    internal const string Path = "/v1/watch";

    /// <summary>
    /// After this long without a change, a comment is sent to keep proxies from closing the connection and to detect
    /// dead clients.
    /// </summary>
    private const string KeepAliveMs = "15000";

    private int _listeners;

    internal void Map(IEndpointRouteBuilder routes) => routes.MapMethods(Path, [HttpMethods.Get, HttpMethods.Head], Serve);

    private static int CodeOf(RespValue error) => error.Text.Split(' ')[0] switch
    {
        "NOPERM" => StatusCodes.Status403Forbidden,
        "THROTTLED" => StatusCodes.Status429TooManyRequests,
        "ERR" => StatusCodes.Status400BadRequest,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    private async Task Serve(HttpContext context)
    {
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        var caller = HttpIdentity.Of(context, host);
        try
        {
            (int Code, string Why)? refusal = Interlocked.Increment(ref _listeners) > listenersMax
                ? (StatusCodes.Status503ServiceUnavailable,
                $"This node already has the maximum of {listenersMax} watchers over HTTP. Use TORC.WATCH instead.")
                : caller.Guard.WatchRefusal(host.Settings.Current, host.Parts.Node.Access.IsOpen) is { } why ? (StatusCodes.Status403Forbidden, why)
                : context.Request.Query["prefix"].Count != 1
                    ? (StatusCodes.Status400BadRequest, $"Specify exactly one prefix, as in {Path}?prefix=config:")
                : host is not { IsServing: true, IsStopping: false }
                    ? (StatusCodes.Status503ServiceUnavailable, "The node is starting or shutting down.")
                : await Listen(caller);
            if (refusal is var (code, text))
                await (context.Response.HasStarted
                    ? context.Response.WriteAsync($"event: refused\ndata: {text}\n\n")
                    : HttpEndpoints.Refuse(context, code, text + "\n"));
        }
        catch (Exception error) when (error is OperationCanceledException or SqlException)
        {
            if (!context.Response.HasStarted)
                context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        finally
        {
            Interlocked.Decrement(ref _listeners);
        }
    }

    /// <summary>
    /// Streams events until the client disconnects. If the watch is refused, it returns the status code and message.
    /// </summary>
    private async Task<(int, string)?> Listen(HttpIdentity caller)
    {
        (HttpRequest request, HttpResponse response, CancellationToken aborted) = (caller.Context.Request, caller.Context.Response, caller.Context.RequestAborted);
        using HttpSession session = caller.Open(host, "watch", aborted);
        if (!await session.TryLogIn(caller.Login))
        {
            response.Headers.WWWAuthenticate = HttpAuthorization.Challenge;
            return (StatusCodes.Status401Unauthorized,
                "Log in with the name and password of a user who may run torc.watch on this prefix.");
        }
        if (request.Query["db"] is [{ } db, ..] && await session.Call(["SELECT", db]) is { IsError: true } error)
            return (CodeOf(error), error.Text);
        for (string revision = request.Headers["Last-Event-ID"].FirstOrDefault() ?? request.Query["from"].FirstOrDefault() ?? "0"; ;)
        {
            RespValue answer = await session.Call(["TORC.WATCH", request.Query["prefix"]!, "FROM", revision, "WAIT", response.HasStarted ? KeepAliveMs : "0"]);
            if (answer.IsError)
                return (CodeOf(answer), answer.Text);
            if (!response.HasStarted)
                (response.ContentType, response.Headers["X-Accel-Buffering"]) = ("text/event-stream", "no");
            if (HttpMethods.IsHead(request.Method))
                return null;
            revision = answer["revision"]!.Text;
            await response.Body.WriteAsync(EventOf(answer, isFirst: !response.HasStarted), aborted);
        }
    }

    private static byte[] EventOf(RespValue answer, bool isFirst)
    {
        using var text = new ByteWriter();
        text.Write(isFirst ? "retry: 250\n\n"u8 : default);
        if (answer["reset"]!.Integer == 0 && answer["changes"]!.Items.Count == 0)
            return [.. text.Written, .. ": no change\n\n"u8];
        text.Write([.. "id: "u8, .. answer["revision"]!.Bytes.Span, .. "\ndata: "u8]);
        ReplyText.Write(text, answer, ReplyStyle.Json, isMultilineText: false);
        return [.. text.Written.TrimEnd("\n"u8), .. "\n\n"u8];
    }
}
