using System.Net;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Torc.Tests.Services.Scaling;

/// <summary>
/// A fake Kubernetes API server on loopback, with one StatefulSet <c>torc</c> in the namespace <c>shop</c>. Each new
/// pod gets a PersistentVolumeClaim. A deleted claim remains visible while its pod exists, and then for one more GET.
/// </summary>
internal sealed class FakeKubernetesApi : IAsyncDisposable
{
    public const string Token = "token-of-the-stand-in";
    private const string SetPath = "/apis/apps/v1/namespaces/shop/statefulsets/torc";
    private const string ClaimsPath = "/api/v1/namespaces/shop/persistentvolumeclaims/";

    private readonly WebApplication _web;
    private readonly HashSet<string> _terminating = [];
    private int _version = 1;

    private FakeKubernetesApi(int replicas)
    {
        Scale(replicas);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _web = builder.Build();
        _web.Run(Serve);
    }

    public int Replicas { get; private set; }

    public SortedSet<string> Claims { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The permissions that requests have used, as an RBAC verb and resource, such as "update statefulsets/scale".
    /// </summary>
    public SortedSet<string> UsedPermissions { get; } = new(StringComparer.Ordinal);

    /// <summary>Further objects that can be read and deleted, by path.</summary>
    public Dictionary<string, object> Objects { get; } = [];

    public List<V1Node> Nodes { get; } = [];

    public bool Forbids { get; set; }

    /// <summary>Runs once, after the scale subresource is read, to simulate a concurrent update.</summary>
    public Action? AfterScaleRead { get; set; }

    public string Kubeconfig { get; } = Path.GetTempFileName();

    public static async Task<FakeKubernetesApi> Start(int replicas)
    {
        var server = new FakeKubernetesApi(replicas);
        await server._web.StartAsync();
        await File.WriteAllTextAsync(server.Kubeconfig, $$"""
            apiVersion: v1
            kind: Config
            current-context: test
            contexts: [{name: test, context: {cluster: test, user: test, namespace: shop} }]
            clusters: [{name: test, cluster: {server: "{{server._web.Urls.Single()}}"} }]
            users: [{name: test, user: {token: {{Token}} } }]
            """);
        return server;
    }

    public void Scale(int replicas)
    {
        (Replicas, _version) = (replicas, _version + 1);
        Claims.UnionWith(ClaimsOfPods);
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        File.Delete(Kubeconfig);
    }

    private IEnumerable<string> ClaimsOfPods => Enumerable.Range(0, Replicas).Select(static ordinal => $"data-torc-{ordinal}");

    private V1ObjectMeta Metadata => new() { Name = "torc", NamespaceProperty = "shop", ResourceVersion = $"{_version}" };

    private async Task Serve(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body);
        object answer = context.Request.Headers.Authorization != $"Bearer {Token}" ? Failure(401)
            : Forbids ? Failure(403)
            : context.Request.Path == "/api/v1/nodes" ? ListNodes(context.Request.Query)
            : Answer(context.Request.Method, context.Request.Path.Value!, await body.ReadToEndAsync());
        context.Response.StatusCode = (answer as Refusal)?.Code ?? 200;
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(KubernetesJson.Serialize(answer));
    }

    private object Answer(string method, string path, string body)
    {
        switch (method, path)
        {
            case ("GET" or "DELETE", _) when Objects.TryGetValue(path, out object? found):
                if (method == "DELETE")
                    Objects.Remove(path);
                return found;
            case ("GET", SetPath):
                UsedPermissions.Add("get statefulsets");
                return new V1StatefulSet
                {
                    Metadata = Metadata,
                    Spec = new V1StatefulSetSpec
                    {
                        Replicas = Replicas,
                        VolumeClaimTemplates =
                            [new V1PersistentVolumeClaim { Metadata = new V1ObjectMeta { Name = "data" } }]
                    },
                };
            case ("GET", SetPath + "/scale"):
                UsedPermissions.Add("get statefulsets/scale");
                var scale = new V1Scale { Metadata = Metadata, Spec = new V1ScaleSpec { Replicas = Replicas } };
                AfterScaleRead?.Invoke();
                AfterScaleRead = null;
                return scale;
            case ("PUT", SetPath + "/scale"):
                UsedPermissions.Add("update statefulsets/scale");
                V1Scale wanted = KubernetesJson.Deserialize<V1Scale>(body);
                if (wanted.Metadata.ResourceVersion is { } version && version != $"{_version}")
                    return Failure(409);
                Scale(wanted.Spec.Replicas ?? 0);
                return wanted;
            case ("GET" or "DELETE", _) when path.StartsWith(ClaimsPath, StringComparison.Ordinal):
                UsedPermissions.Add($"{method.ToLowerInvariant()} persistentvolumeclaims");
                return Claim(path[ClaimsPath.Length..], deletes: method == "DELETE");
            default:
                return Failure(404);
        }
    }

    /// <summary>
    /// Lists the matching nodes. Supports only a field selector on the name, and label selectors of the form "key in
    /// (a,b)".
    /// </summary>
    private V1NodeList ListNodes(IQueryCollection query)
    {
        string fields = query["fieldSelector"].ToString();
        MatchCollection conditions = Regex.Matches(query["labelSelector"].ToString(), @"([^,]+) in \((.*?)\)");
        return new V1NodeList
        {
            Items = [.. Nodes.Where(node => (fields.Length == 0 || fields == $"metadata.name={node.Name()}")
                && conditions.All(one => one.Groups[2].Value.Split(',').Contains(node.GetLabel(one.Groups[1].Value))))],
        };
    }

    private object Claim(string name, bool deletes)
    {
        if (!Claims.Contains(name))
            return Failure(404);
        if (deletes)
            _terminating.Add(name);
        else if (!ClaimsOfPods.Contains(name) && _terminating.Remove(name))
            Claims.Remove(name);
        return new V1PersistentVolumeClaim { Metadata = new V1ObjectMeta { Name = name } };
    }

    private static Refusal Failure(int code) => new("Status", "Failure", code);

    /// <summary>
    /// An error response. It replaces V1Status, which the Kubernetes client library can read but not write.
    /// </summary>
    private sealed record Refusal(string Kind, string Status, int Code);
}
