using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Configuration;

/// <summary>Tests the server-sent events of <c>/v1/watch</c>, using .NET's SSE parser.</summary>
public sealed class WatchRouteTests : IDisposable
{
    private readonly HttpClient _web = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Wait.Timeout };

    public void Dispose() => _web.Dispose();

    [SystemFact]
    public void A_listener_receives_changes_and_resumes_on_another_node()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using RespClient client = cluster[2].Connect();
        client.Call("MSET", "c:a", "1", "c:b", "two\nlines é", "other", "1");

        using HttpResponseMessage first = Get(cluster[0], "prefix=c:");
        using IEnumerator<SseItem<string>> events =
            SseParser.Create(first.Content.ReadAsStream(TestContext.Current.CancellationToken))
            .Enumerate().GetEnumerator();
        (first.Content.Headers.ContentType!.MediaType, Next(events)).ShouldBe(("text/event-stream", "1: c:a string 1, c:b string two\nlines é"));
        client.Call("HSET", "c:h", "f", "v");
        Next(events).ShouldBe("""0: c:h hash {"f":"v"}""");
        string id = events.Current.EventId!;

        cluster[0].StopCleanly();
        client.Call("DEL", "c:a").Integer.ShouldBe(1);
        using HttpResponseMessage second = Get(cluster[1], "prefix=c:&from=0", ("Last-Event-ID", id));
        using IEnumerator<SseItem<string>> later =
            SseParser.Create(second.Content.ReadAsStream(TestContext.Current.CancellationToken))
            .Enumerate().GetEnumerator();
        Next(later).ShouldBe("0: c:a none ");

        second.Dispose();
        using RespClient secondNodeClient = cluster[1].Connect();
        Wait.Until("the listener's client is gone", () => !secondNodeClient.Text("CLIENT", "LIST")!.Contains("lib-name=watch", StringComparison.Ordinal));
    }

    [SystemFact]
    public void The_watch_endpoint_enforces_the_same_access_control_as_the_Redis_port()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient client = cluster[0].Connect();
        int Code(string query, params (string, string)[] headers)
        {
            using HttpResponseMessage answer = Get(cluster[0], query, headers);
            answer.Headers.Contains("Access-Control-Allow-Origin").ShouldBeFalse();
            return (int)answer.StatusCode;
        }

        static (string, string) Login(string credentials) => ("Authorization",
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials))).ToString());

        (Code("prefix=&db=3"), Code(""), Code("prefix=a&prefix=b"), Code("prefix=a&from=x"), Code("prefix=a&db=x")).ShouldBe((200, 400, 400, 400, 400));
        (Code("prefix=a", ("Host", "rebound.example")), Code("prefix=a", ("X-Forwarded-For", "192.0.2.1"))).ShouldBe((403, 403));
        client.Text("CONFIG", "SET", "dashboard-commands", "any", "protected-mode", "no").ShouldBe("OK");
        Code("prefix=a", ("X-Forwarded-For", "192.0.2.1")).ShouldBe(403);
        client.Text("ACL", "SETUSER", "shop", "on", ">other-password", "~shop:*", "+torc.watch").ShouldBe("OK");
        client.Text("CONFIG", "SET", "requirepass", "long-password").ShouldBe("OK");
        (Code("prefix=a"), Code("prefix=a", Login("default:wrong")), Code("prefix=a", Login("shop:other-password"))).ShouldBe((401, 401, 403));
        Code("prefix=shop:", Login("shop:other-password"), ("X-Forwarded-For", "192.0.2.1")).ShouldBe(200);
        client.Text("CONFIG", "SET", "http-watch", "off").ShouldBe("OK");
        Code("prefix=a", Login("default:long-password")).ShouldBe(403);
    }

    private static string Next(IEnumerator<SseItem<string>> events)
    {
        Task.Run(events.MoveNext).WaitAsync(Wait.Timeout).Result.ShouldBeTrue();
        var data = JsonElement.Parse(events.Current.Data);
        return $"{data.GetProperty("reset")}: {string.Join(", ", data.GetProperty("changes").EnumerateArray()
            .Select(static change => string.Join(' ', change.EnumerateArray())).Order(StringComparer.Ordinal))}";
    }

    private HttpResponseMessage Get(TorcNode node, string query, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{node.HttpPort}/v1/watch?{query}");
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        return _web.Send(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
