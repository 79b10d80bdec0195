using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Monitoring;

internal sealed record CollectedSpan(string Name, ulong Nanoseconds, Dictionary<string, string> Attributes);

/// <param name="Type"><c>gauge</c>, <c>counter</c> (a monotonic sum) or <c>sum</c>.</param>
internal sealed record CollectedPoint(string Name, string Type, Dictionary<string, string> Attributes, double Value);

/// <summary>
/// An OTLP collector that listens on loopback, over HTTP or gRPC. The field numbers come from version 1 of
/// opentelemetry-proto.
/// </summary>
internal sealed class FakeOtlpCollector : IAsyncDisposable
{
    private const int GrpcHeaderBytes = 5;
    private readonly WebApplication _web;
    private readonly bool _isGrpc;

    internal FakeOtlpCollector(bool isGrpc)
    {
        _isGrpc = isGrpc;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, Port,
            options => options.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        _web = builder.Build();
        _web.Run(HandleRequest);
    }

    internal int Port { get; } = FreePorts.Take();

    internal string Address => $"http://127.0.0.1:{Port}";

    internal ConcurrentQueue<CollectedSpan> Spans { get; } = new();

    /// <summary>The metric data points of the latest export.</summary>
    internal CollectedPoint[] Points { get; private set; } = [];

    internal Dictionary<string, string> Resource { get; private set; } = [];

    /// <summary>The <c>X-Key</c> header of each request, and its body decoded as Latin-1.</summary>
    internal ConcurrentQueue<(string Key, string Body)> Requests { get; } = new();

    internal Task Start() => _web.StartAsync();

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    private async Task HandleRequest(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        Requests.Enqueue((context.Request.Headers["X-Key"].ToString(), Encoding.Latin1.GetString(body.ToArray())));
        ProtobufMessage resourceData = new ProtobufMessage(body.ToArray().AsSpan(_isGrpc ? GrpcHeaderBytes : 0)).All(1).Single();
        Resource = Attributes(resourceData.All(1).Single(), 1);
        IEnumerable<ProtobufMessage> items = resourceData.All(2).SelectMany(static scope => scope.All(2));
        string path = context.Request.Path;
        if (path == (_isGrpc ? "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export" : "/v1/metrics"))
            Points = [.. items.SelectMany(PointsOf)];
        else if (path == (_isGrpc ? "/opentelemetry.proto.collector.trace.v1.TraceService/Export" : "/v1/traces"))
            items.Select(static span =>
                new CollectedSpan(span.Text(5), span.Number(8) - span.Number(7), Attributes(span, 9)))
                .ToList().ForEach(Spans.Enqueue);
        else
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        context.Response.ContentType = context.Request.ContentType;
        if (!_isGrpc)
            return;
        context.Response.AppendTrailer("grpc-status", "0");
        await context.Response.Body.WriteAsync(new byte[GrpcHeaderBytes]);
    }

    private static IEnumerable<CollectedPoint> PointsOf(ProtobufMessage metric)
    {
        ProtobufMessage data = metric.All(5).Concat(metric.All(7)).Single();
        string type = metric.Has(5) ? "gauge" : data.Number(3) == 1 ? "counter" : "sum";
        return data.All(1).Select(point => new CollectedPoint(
            metric.Text(1), type, Attributes(point, 7), BitConverter.UInt64BitsToDouble(point.Number(4))));
    }

    /// <summary>Reads a list of attributes. Boolean and integer values are returned as decimal strings.</summary>
    private static Dictionary<string, string> Attributes(ProtobufMessage message, int field) =>
        message.All(field).ToDictionary(
            static pair => pair.Text(1),
            static pair => pair.All(2)
            .Select(static value => value.Has(1) ? value.Text(1) : $"{value.Number(value.Has(2) ? 2 : 3)}")
            .Single());
}
