using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Torc.Hosting;
using Torc.Node.Clients.Access;
using Torc.Services.Dashboard;
using Torc.Services.Health;
using Torc.Sql;

namespace Torc.Services.Http;

/// <summary>
/// Runs the dashboard's commands on behalf of its user. <see cref="HttpCommandGuard"/> decides which requests are
/// admitted, and ACLs and auditing then apply as for any client. Each request carries its own credentials, so there is
/// no session cookie that a cross-site request could exploit.
/// </summary>
internal sealed class CommandEndpoints(NodeHost host, INodeReport report, ClusterStatusCollector collector)
{
    internal const string LoginPath = "/dashboard/login";
    internal const string RunPath = "/dashboard/run";
    internal const string DataPath = "/dashboard/data";

    private const int BodyBytesMax = 64 * 1024;
    private const int DataBodyBytesMax = 4 * 1024 * 1024;

    private const int SessionsMax = 4;
    private const int DataSessionsMax = 8;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The commands of <see cref="RunPath"/>, and whether other nodes may be asked to run them.</summary>
    private static readonly Dictionary<string, bool> Commands = new(StringComparer.OrdinalIgnoreCase)
    {
        ["torc.cluster|plan"] = false,
        ["torc.cluster|join"] = false,
        ["torc.cluster|leave"] = false,
        ["torc.cluster|remove"] = false,
        ["torc.cluster|replace"] = false,
        ["torc.cluster|cancel"] = false,
        ["torc.cluster|request"] = false,
        ["torc.autoscale|status"] = false,
        ["torc.feed|list"] = false,
        ["torc.feed|info"] = false,
        ["torc.hotkeys"] = false,
        ["torc.repair|start"] = true,
        ["slowlog|get"] = true,
        ["client|list"] = true,
        ["client|kill"] = true,
    };

    private readonly SemaphoreSlim _sessionSlots = new(SessionsMax);

    /// <summary>A separate limit, so that slow console commands cannot keep an operator from logging in.</summary>
    private readonly SemaphoreSlim _dataSessionSlots = new(DataSessionsMax);

    private AccessControl Access => host.Parts.Node.Access;

    internal static bool Serves(string? path) => path?.ToLowerInvariant() is LoginPath or RunPath or DataPath;

    internal void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost(LoginPath, context => Serve(context, DescribeUser));
        routes.MapPost(RunPath, context => Serve(context, Run));
        routes.MapPost(DataPath, context => Serve(context, RunDataRequest, usesData: true));
    }

    private async Task Serve(
        HttpContext context, Func<HttpIdentity, CancellationToken, Task<IResult>> answer, bool usesData = false)
    {
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(usesData ? DataRequestRunner.Timeout : RequestTimeout);
        var caller = HttpIdentity.Of(context, host);
        IResult result;
        try
        {
            string? refusal = usesData
                ? caller.Guard.DataRefusal(host.Settings.Current, Access.IsOpen)
                : caller.Guard.Refusal(host.Settings.Current, Access.IsOpen);
            result = refusal is not null ? Refused(StatusCodes.Status403Forbidden, refusal)
                : host is not { IsServing: true, IsStopping: false }
                    ? Refused(StatusCodes.Status503ServiceUnavailable, "The node is starting or shutting down.")
                : await answer(caller, timeout.Token);
        }
        catch (Exception error) when (error is OperationCanceledException or SqlException)
        {
            string cause = timeout.IsCancellationRequested ? "The request timed out" : "The connection was closed";
            result = Refused(StatusCodes.Status503ServiceUnavailable, $"{cause}. The command may have been executed.");
        }
        await result.ExecuteAsync(context);
    }

    private async Task<IResult> DescribeUser(HttpIdentity caller, CancellationToken cancelled) =>
        await WithSession(caller, session => Task.FromResult(new DashboardUser(
            session.Login.UserText, caller.IsGuest && caller.Certificate?.User is null,
            [.. Commands.Keys.Where(name => session.Login.MayRunCommand(name))])), cancelled) is { } user
            ? TypedResults.Json(user, DashboardJson.Default.DashboardUser)
            : Unauthorized(caller);

    private async Task<IResult> Run(HttpIdentity caller, CancellationToken cancelled)
    {
        CommandRequest? request = await Read(caller, DashboardJson.Default.CommandRequest, BodyBytesMax, cancelled);
        if (request?.Command is not { Count: > 0 } given || given.Contains(null))
            return Refused(StatusCodes.Status400BadRequest, """Send at most 64 KiB of JSON, such as {"command":["SLOWLOG","GET"]}.""");
        string[] words = [.. given.OfType<string>()];
        if (!(Commands.TryGetValue(words[0], out bool isForwardable)
                || Commands.TryGetValue(string.Join('|', words.Take(2)), out isForwardable))
            || ((request.OnAllNodes || request.OnNode is not null) && !isForwardable))
            return Refused(StatusCodes.Status400BadRequest, "The dashboard cannot run that command. Use torc cli.");
        ClusterStatus cluster = report.Cluster();
        if (request.OnNode is { } target && target != cluster.AnsweredBy)
            return await RunElsewhere(cluster.Nodes.FirstOrDefault(node => node.Id == target), request, caller, cancelled);
        if (await WithSession(caller, session => session.Run(cluster.AnsweredBy, words), cancelled) is not { } localReply)
            return Unauthorized(caller);
        IEnumerable<NodeStatus> others =
            request.OnAllNodes && localReply.Error?.StartsWith("NOPERM", StringComparison.Ordinal) != true
            ? cluster.Nodes.Where(node => node.Id != localReply.Node) : [];
        NodeReply[] answers = await Task.WhenAll(others.Select(node => Forward(node, request, caller, cancelled)));
        return TypedResults.Json([.. answers.Append(localReply).OrderBy(static answer => answer.Node)], DashboardJson.Default.NodeReplyArray);
    }

    private async Task<IResult> RunElsewhere(
        NodeStatus? node, CommandRequest request, HttpIdentity caller, CancellationToken cancelled)
    {
        if (await WithSession(caller, static session => Task.FromResult(session.Login), cancelled) is null)
            return Unauthorized(caller);
        return node is null
            ? Refused(StatusCodes.Status400BadRequest, $"The cluster has no node {request.OnNode}.")
            : TypedResults.Json([await Forward(node, request, caller, cancelled)], DashboardJson.Default.NodeReplyArray);
    }

    /// <summary>
    /// Serves a request of the key browser or the console. The body may be large, so it is read only after
    /// authentication.
    /// </summary>
    private async Task<IResult> RunDataRequest(HttpIdentity caller, CancellationToken cancelled)
    {
        await _dataSessionSlots.WaitAsync(cancelled);
        try
        {
            using HttpSession session = caller.Open(host, "dashboard", cancelled, DataRequestRunner.ReplyLimits);
            if (!await session.TryLogIn(caller.Login))
                return Unauthorized(caller);
            DataRequest? request = await Read(caller, DashboardJson.Default.DataRequest, DataBodyBytesMax, cancelled);
            if (request is not { IsValid: true })
            {
                return Refused(StatusCodes.Status400BadRequest,
                    $"Send at most 4 MiB of JSON with 1 to {DataRequest.CommandsMax} commands. "
                    + "Use torc cli for larger values.");
            }
            byte[] answer = await new DataRequestRunner(session, host.Parts.Node.Commands, request).Run();
            return TypedResults.Bytes(answer, "application/json");
        }
        finally
        {
            _dataSessionSlots.Release();
        }
    }

    /// <summary>
    /// Forwards a command to another node, which authenticates the user again with the same password. A client
    /// certificate cannot be forwarded.
    /// </summary>
    private async Task<NodeReply> Forward(NodeStatus node, CommandRequest request, HttpIdentity caller, CancellationToken cancelled)
    {
        if (caller is { Login.Password: null, Certificate.User: not null })
            return new NodeReply(node.Id, null,
                "A certificate login is valid on one node only. Log in with a password, or open that node's dashboard.");
        using var body = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(
            new CommandRequest(request.Command, OnAllNodes: false), DashboardJson.Default.CommandRequest));
        body.Headers.Add(HttpCommandGuard.CsrfHeader, "1");
        // Another node on this machine is reached over loopback, and must not mistake a remote user for a local one.
        if (!caller.Guard.IsLocal)
            body.Headers.Add("X-Forwarded-For", $"{caller.Context.Connection.RemoteIpAddress}");
        (NodeReply[]? answers, string problem) = await collector.Post(
            node, RunPath, body, caller.Context.Request.Headers.Authorization,
            DashboardJson.Default.NodeReplyArray, cancelled);
        return answers is [{ } answer] && answer.Node == node.Id
            ? answer
            : new NodeReply(node.Id, null, answers is null ? problem : "another node answers at its address");
    }

    /// <summary>
    /// Runs a function in a session that is logged in as the caller. Returns null if the login fails.
    /// </summary>
    private async Task<T?> WithSession<T>(HttpIdentity caller, Func<HttpSession, Task<T>> use, CancellationToken cancelled)
        where T : class
    {
        await _sessionSlots.WaitAsync(cancelled);
        try
        {
            using HttpSession session = caller.Open(host, "dashboard", cancelled);
            return await session.TryLogIn(caller.Login) ? await use(session) : null;
        }
        finally
        {
            _sessionSlots.Release();
        }
    }

    private static async Task<T?> Read<T>(
        HttpIdentity caller, JsonTypeInfo<T> type, int bytesMax, CancellationToken cancelled)
        where T : class
    {
        HttpRequest request = caller.Context.Request;
        try
        {
            return request.ContentLength <= bytesMax
                ? await JsonSerializer.DeserializeAsync(request.Body, type, cancelled)
                : null;
        }
        catch (Exception error) when (error is JsonException or IOException)
        {
            return null;
        }
    }

    private static IResult Unauthorized(HttpIdentity caller) => Refused(StatusCodes.Status401Unauthorized,
        caller.Login.Password is null
        ? "Log in first."
        : "The user name or password is wrong, or the user is disabled.");

    private static IResult Refused(int code, string why) => TypedResults.Text(why + "\n", statusCode: code);
}
