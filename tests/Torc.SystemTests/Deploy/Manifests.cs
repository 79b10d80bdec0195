using System.Text.Json;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Deploy;

/// <summary>The objects that <c>kubectl kustomize</c> makes of a folder. It needs no cluster, and is told of none.</summary>
internal sealed record Manifests(JsonElement[] Objects)
{
    private const string ToJson = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(sys.stdin))))";

    /// <param name="folder">Within the checkout.</param>
    internal static Manifests Render(string folder)
    {
        ToolResult rendered = Tool.Run("env", "KUBECONFIG=/dev/null", Tool.Find("kubectl"), "kustomize", Checkout.Sub(folder)).ShouldSucceed();
        rendered.Errors.ShouldBeEmpty();
        return new Manifests([.. JsonDocument.Parse(Tool.RunWithInput(rendered.Output, Tool.Python, "-c", ToJson).ShouldSucceed().Output).RootElement.EnumerateArray()]);
    }

    internal JsonElement One(string kind, string? name = null) =>
        Objects.Single(one => one.GetProperty("kind").GetString() == kind && (name is null || one.GetProperty("metadata").GetProperty("name").GetString() == name));
}
