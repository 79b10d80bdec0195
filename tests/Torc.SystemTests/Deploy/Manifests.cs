using System.Text.Json;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Deploy;

/// <summary>Kubernetes objects, as Kustomize or Helm renders them without a cluster.</summary>
internal sealed record Manifests(JsonElement[] Objects)
{
    private const string ToJson = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(sys.stdin))))";

    /// <param name="folder">A Kustomize directory, relative to the repository root.</param>
    internal static Manifests Render(string folder)
    {
        ToolResult rendered =
            Tool.Run("env", "KUBECONFIG=/dev/null", Tool.Find("kubectl"), "kustomize", Checkout.Sub(folder)).ShouldSucceed();
        rendered.Errors.ShouldBeEmpty();
        return Parse(rendered.Output);
    }

    internal static Manifests Parse(string yaml)
    {
        string json = Tool.RunWithInput(yaml, Tool.Python, "-c", ToJson).ShouldSucceed().Output;
        return new Manifests([.. JsonDocument.Parse(json).RootElement.EnumerateArray()]);
    }

    internal JsonElement One(string kind, string? name = null) =>
        Objects.Single(one => one.GetProperty("kind").GetString() == kind
            && (name is null || one.GetProperty("metadata").GetProperty("name").GetString() == name));
}
