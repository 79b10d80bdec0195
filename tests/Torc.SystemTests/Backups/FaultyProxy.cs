using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Torc.SystemTests.Backups;

internal enum ProxyFault
{
    None,

    /// <summary>503 SlowDown; the server does not see the request.</summary>
    SlowDown,

    /// <summary>The server carries out the request, and the connection is reset in place of the reply.</summary>
    Reset,

    /// <summary>The reply ends in the middle of its body.</summary>
    Truncate,
}

/// <summary>An HTTP proxy in front of a local S3 server, which injects faults into chosen requests.</summary>
internal sealed class FaultyProxy : IDisposable
{
    private const string SlowDown = "<Error><Code>SlowDown</Code><Message>Reduce your request rate.</Message></Error>";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });
    private readonly WebApplication _web;
    private readonly int _serverPort;

    internal FaultyProxy(int serverPort)
    {
        _serverPort = serverPort;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _web = builder.Build();
        _web.Run(Serve);
        _web.StartAsync().GetAwaiter().GetResult();
    }

    internal int Port => new Uri(_web.Urls.Single()).Port;

    /// <summary>Chooses the fault for a request, given as its method, path and query. Called on any thread.</summary>
    internal Func<string, ProxyFault> Choose { get; set; } = static _ => ProxyFault.None;

    internal ConcurrentQueue<(string Request, ProxyFault Fault)> Log { get; } = new();

    public void Dispose()
    {
        _web.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _http.Dispose();
    }

    private async Task Serve(HttpContext context)
    {
        string target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        string name = $"{context.Request.Method} {target}";
        ProxyFault fault = Choose(name);
        using var content = new MemoryStream();
        await context.Request.Body.CopyToAsync(content);
        if (fault == ProxyFault.SlowDown)
        {
            Log.Enqueue((name, fault));
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync(SlowDown);
            return;
        }
        using HttpResponseMessage reply = await Forward(context.Request, target, content.ToArray());
        byte[] body = await reply.Content.ReadAsByteArrayAsync();
        fault = fault == ProxyFault.Truncate && body.Length == 0 ? ProxyFault.Reset : fault;
        Log.Enqueue((name, fault));
        if (fault == ProxyFault.Reset)
        {
            context.Abort();
            return;
        }
        context.Response.StatusCode = (int)reply.StatusCode;
        reply.Headers.TransferEncodingChunked = null;
        foreach ((string header, IEnumerable<string> values) in reply.Headers.Concat(reply.Content.Headers))
            context.Response.Headers[header] = values.ToArray();
        if (body.Length == 0)
            return;
        context.Response.ContentLength = body.Length;
        await context.Response.Body.WriteAsync(
            body.AsMemory(0, fault == ProxyFault.Truncate ? body.Length / 2 : body.Length));
    }

    /// <summary>
    /// Sends the request to the S3 server with all its headers, including Host, which the S3 signature covers.
    /// </summary>
    private async Task<HttpResponseMessage> Forward(HttpRequest from, string target, byte[] content)
    {
        using var request =
            new HttpRequestMessage(new HttpMethod(from.Method), $"http://127.0.0.1:{_serverPort}{target}");
        if (from.ContentLength is not null)
            request.Content = new ByteArrayContent(content);
        foreach ((string header, StringValues values) in from.Headers)
        {
            if (!request.Headers.TryAddWithoutValidation(header, values.ToString()))
                request.Content?.Headers.TryAddWithoutValidation(header, values.ToString());
        }
        return await _http.SendAsync(request);
    }
}
