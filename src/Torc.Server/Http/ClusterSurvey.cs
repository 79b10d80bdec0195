using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Torc.Server.Tls;

namespace Torc.Server.Http;

/// <summary>
/// Fills a cluster's status with what each node says of itself: all are asked at once, and one that does not answer
/// in time is listed as down with what the map says of it.
/// </summary>
public sealed class ClusterSurvey : IDisposable
{
    private const int AnswerTimeoutMs = 1_500;
    private readonly HttpClient _client;

    public ClusterSurvey()
        : this(new SocketsHttpHandler { UseProxy = false, ConnectTimeout = TimeSpan.FromMilliseconds(AnswerTimeoutMs) })
    {
    }

    internal ClusterSurvey(HttpMessageHandler handler) =>
        _client = new HttpClient(handler) { Timeout = TimeSpan.FromMilliseconds(AnswerTimeoutMs) };

    /// <param name="cluster">As this node sees it.</param>
    /// <param name="self">This node.</param>
    /// <param name="authorization">Of the request, or null. It is passed on: users are the same on every node.</param>
    /// <param name="cancelled">Ends the wait.</param>
    public async Task<ClusterStatus> Complete(ClusterStatus cluster, NodeStatus self, string? authorization, CancellationToken cancelled)
    {
        NodeStatus[] nodes = await Task.WhenAll(cluster.Nodes.Select(node =>
            node.Id == self.Id ? Task.FromResult(self) : Ask(node, authorization, cancelled)));
        return cluster with { Nodes = nodes };
    }

    public void Dispose() => _client.Dispose();

    private async Task<NodeStatus> Ask(NodeStatus node, string? authorization, CancellationToken cancelled)
    {
        if (node.HttpAddress.Length == 0)
            return node with { Problem = "not heard of yet" };
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{node.HttpAddress}/v1/node");
            if (AuthenticationHeaderValue.TryParse(authorization, out AuthenticationHeaderValue? login))
                request.Headers.Authorization = login;
            using HttpResponseMessage response = await _client.SendAsync(request, cancelled);
            NodeStatus? answer = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(StatusJson.Default.NodeStatus, cancelled);
            return answer is not null && answer.Id == node.Id ? answer : node with { State = "down", Problem = "another node answers at its address" };
        }
        catch (Exception error) when (error is HttpRequestException or JsonException or OperationCanceledException)
        {
            return node with { State = "down", Problem = Why(error) };
        }
    }

    private static string Why(Exception error) => error switch
    {
        HttpRequestException { InnerException: ShutOutException cause } => $"no TLS with its HTTP port: {cause.Message}",
        HttpRequestException { StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden } => "its HTTP port does not let this node, or this user, in; ask it directly to learn why",
        HttpRequestException => "no connection to its HTTP port",
        _ => "no answer in time",
    };
}
