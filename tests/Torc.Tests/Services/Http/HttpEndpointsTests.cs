using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Torc.Platform.Metrics;
using Torc.Services.Health;
using Torc.Services.Http;

namespace Torc.Tests.Services.Http;

public sealed class HttpEndpointsTests : IAsyncLifetime
{
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ClusterStatusCollector _collector = new();
    private readonly Report _report = new();
    private WebApplication _web = null!;

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _web = builder.Build();
        _web.UseRouting();
        _web.Use(HttpEndpoints.CheckRoute);
        HttpEndpoints.Map(_web, _report, _collector, static _ => []);
        await _web.StartAsync();
        _client.BaseAddress = new Uri(_web.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single());
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _web.DisposeAsync();
        _collector.Dispose();
    }

    [Theory]
    [InlineData("/")]
    [InlineData("/healthz")]
    [InlineData("/readyz")]
    [InlineData("/startz")]
    [InlineData("/metrics")]
    [InlineData("/v1/node")]
    [InlineData("/v1/status")]
    [InlineData("/v1/ring")]
    [InlineData("/v1/node?seconds=-5")]
    [InlineData("/v1/status?seconds=many")]
    [InlineData("/dashboard/app.mjs")]
    public async Task HEAD_responds_like_GET_without_a_body(string path)
    {
        using HttpResponseMessage get = await Send("GET", path), head = await Send("HEAD", path);
        head.StatusCode.ShouldBe(get.StatusCode);
        head.Content.Headers.ContentType.ShouldBe(get.Content.Headers.ContentType);
        (await head.Content.ReadAsByteArrayAsync()).ShouldBeEmpty();
        (await get.Content.ReadAsByteArrayAsync()).ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("DELETE")]
    [InlineData("NONSENSE")]
    public async Task Other_methods_get_405_with_the_allowed_methods(string method)
    {
        using HttpResponseMessage response = await Send(method, "/healthz");
        response.StatusCode.ShouldBe(HttpStatusCode.MethodNotAllowed);
        response.Content.Headers.Allow.ShouldBe(["GET", "HEAD"]);
    }

    [Fact]
    public async Task An_unknown_path_gets_404_with_the_list_of_routes()
    {
        using HttpResponseMessage response = await Send("GET", "/health");
        response.StatusCode.ShouldBe(HttpStatusCode.NotFound);
        (await response.Content.ReadAsStringAsync()).ShouldContain("/healthz");
    }

    [Fact]
    public async Task The_root_serves_the_dashboard_to_browsers_and_the_route_list_to_other_clients()
    {
        (await _client.GetStringAsync("/")).ShouldStartWith("Torc answers GET and HEAD at");
        _client.DefaultRequestHeaders.Add("Accept", "text/html,*/*;q=0.8");
        using HttpResponseMessage page = await Send("GET", "/");
        page.Content.Headers.ContentType!.MediaType.ShouldBe("text/html");
        page.Headers.GetValues("Content-Security-Policy").Single().ShouldSatisfyAllConditions(
            static policy => policy.ShouldStartWith("default-src 'none';"),
            static policy => policy.ShouldContain("frame-ancestors 'none'"),
            static policy => policy.ShouldNotContain("unsafe"));
    }

    [Fact]
    public async Task Dashboard_files_support_ETags_and_other_files_are_not_served()
    {
        using HttpResponseMessage first = await Send("GET", "/dashboard/style.css"), other = await Send("GET", "/dashboard/..%2Ftorc.dll");
        _client.DefaultRequestHeaders.IfNoneMatch.Add(first.Headers.ETag!);
        using HttpResponseMessage again = await Send("GET", "/dashboard/style.css"), script = await Send("GET", "/dashboard/app.mjs");
        (again.StatusCode, script.StatusCode, other.StatusCode).ShouldBe((HttpStatusCode.NotModified, HttpStatusCode.OK, HttpStatusCode.NotFound));
    }

    [Fact]
    public async Task A_node_without_a_quorum_has_started_but_is_not_ready()
    {
        _report.NotReadyBecause = "no quorum";
        using HttpResponseMessage ready = await Send("HEAD", "/readyz"), started = await Send("GET", "/startz");
        (ready.StatusCode, started.StatusCode).ShouldBe((HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK));
    }

    [Fact]
    public async Task A_ready_node_reports_its_limitations()
    {
        _report.Limitation = "memory is full";
        using HttpResponseMessage ready = await Send("GET", "/readyz");
        ready.StatusCode.ShouldBe(HttpStatusCode.OK);
        (await ready.Content.ReadAsStringAsync()).ShouldBe("ready, but memory is full\n");
    }

    private Task<HttpResponseMessage> Send(string method, string path) => _client.SendAsync(new HttpRequestMessage(new HttpMethod(method), path));

    private sealed class Report : INodeReport
    {
        public string? NotReadyBecause { get; set; }

        public string? Limitation { get; set; }

        public string? NotStartedBecause => null;

        public NodeStatus Self(int seconds) => new()
        {
            Id = 0,
            State = "up",
            PeerAddress = "a:1",
            RespAddress = "a:2",
            HttpAddress = "",
            DataCentre = "dc1",
            Rack = "rack1",
            Weight = 100,
        };

        public ClusterStatus Cluster() => new() { ClusterId = "x", Epoch = 1, AnsweredBy = 0, ReplicationFactor = 1, Partitions = 4, Nodes = [Self(0)] };

        public RingStatus? Ring() => null;

        public void WriteMetrics(PrometheusWriter to) => to.WriteMetric("torc_ready", MetricType.Gauge, "Whether it is.", 1);
    }
}
