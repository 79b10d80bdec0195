using System.Text.Json;
using Torc.SystemTests.Deploy;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Kubernetes;

/// <summary>Tests the Helm chart by linting and rendering it, without a cluster.</summary>
[Trait(Nightly.Trait, Nightly.Kubernetes)]
public sealed class ChartTests
{
    [SystemFact]
    public void The_chart_passes_lint() => Helm("lint", "replicas=3", "--strict").ShouldSucceed();

    [SystemTheory]
    [InlineData("image.repository=", "image.repository is required")]
    [InlineData("replicas=2", "replicas is 2 but must be at least replicationFactor")]
    [InlineData("replica=3", "'replica' not allowed")]
    [InlineData("storage.size=20", "/storage/size")]
    [InlineData("resources.requests.cpu=null", "/resources/requests")]
    [InlineData("selfHealing.afterSeconds=0", "/selfHealing/afterSeconds")]
    [InlineData("backup.destination=bucket", "/backup/destination")]
    [InlineData("backup.destination=s3://a,backup.place=s3://b", "Remove backup.place")]
    [InlineData("backup.place=bucket", "/backup/place")]
    [InlineData("backup.s3.secretName=keys", "unless backup.destination is s3://")]
    [InlineData("tls.certManager.enabled=true", "requires tls.enabled")]
    [InlineData("settings.requirepass=secret", "would be stored in a ConfigMap")]
    [InlineData("settings.port=6380", "settings.port is set by the chart")]
    [InlineData("settings.tls-http=off", "settings.tls-http is set by the chart")]
    [InlineData("backup.place=/backups", "mount a volume that all pods share")]
    [InlineData("settings.io-uring=false", "Put on, off, yes or no in quotes")]
    public void An_invalid_value_is_refused(string value, string error)
    {
        ToolResult result = Helm("template", value);

        result.ExitCode.ShouldBe(1);
        result.Errors.ShouldContain(error);
    }

    [SystemTheory]
    [InlineData("", "aws")]
    [InlineData("keys", "settings")]
    public void S3_credentials_come_from_a_Secret_or_else_from_the_role(string secret, string source)
    {
        Manifests chart = Render(
            $"backup.destination=s3://bucket/torc,"
            + $"backup.s3.secretName={secret},serviceAccount.annotations.role=backups");

        chart.One("ConfigMap").GetProperty("data").GetProperty("torc.conf").GetString()
            .ShouldNotBeNull().ShouldContain($"backup-s3-credentials = \"{source}\"");
        chart.One("StatefulSet").GetRawText().Contains("TORC_BACKUP_S3_SECRET_KEY").ShouldBe(secret != "");
        chart.One("ServiceAccount").GetProperty("metadata").GetProperty("annotations").GetProperty("role").GetString()
            .ShouldBe("backups");
    }

    [SystemFact]
    public void By_default_the_pods_have_no_permissions()
    {
        Manifests chart = Render("replicas=3");

        chart.Objects.ShouldNotContain(static one => one.GetProperty("kind").GetString()!.Contains("Role"));
        chart.One("StatefulSet").GetProperty("spec").GetProperty("template").GetProperty("spec")
            .GetProperty("automountServiceAccountToken").GetBoolean().ShouldBeFalse();
    }

    /// <summary>
    /// The last case has no podSecurityContext at all, as after <c>helm upgrade --reuse-values</c> from an older chart
    /// that lacked it. The pods must then keep the default user and group ID, 1654.
    /// </summary>
    [SystemTheory]
    [InlineData("replicas=3", "1654 1654 1654")]
    [InlineData("podSecurityContext.runAsUser=20000", "20000 1654 1654")]
    [InlineData(
        "podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null", "")]
    [InlineData("podSecurityContext=null", "1654 1654 1654")]
    public void The_IDs_of_the_pods_can_be_changed_or_removed(string values, string ids)
    {
        JsonElement context = Render(values).One("StatefulSet").GetProperty("spec").GetProperty("template")
            .GetProperty("spec").GetProperty("securityContext");

        string[] fields = ["runAsUser", "runAsGroup", "fsGroup"];
        string.Join(' ', fields.Where(field => context.TryGetProperty(field, out _)).Select(context.GetProperty))
            .ShouldBe(ids);
        context.GetProperty("runAsNonRoot").GetBoolean().ShouldBeTrue();
    }

    [SystemFact]
    public void An_empty_list_of_clients_admits_only_the_other_nodes()
    {
        JsonElement policy = Render("networkPolicy.enabled=true", "--set-json", "networkPolicy.clients=[]")
            .One("NetworkPolicy").GetProperty("spec");

        policy.GetProperty("ingress").EnumerateArray().Single().GetProperty("from").EnumerateArray().Single()
            .GetProperty("podSelector").GetRawText().ShouldBe(policy.GetProperty("podSelector").GetRawText());
    }

    [SystemFact]
    public void The_chart_and_the_manifests_have_the_same_admission_policies()
    {
        static IEnumerable<string> Policies(Manifests manifests) => manifests.Objects
            .Where(static one => one.GetProperty("kind").ValueEquals("ValidatingAdmissionPolicy"))
            .Select(static policy => policy.GetProperty("spec").GetRawText());
        IEnumerable<string> ofManifests = Directory.GetFiles(Checkout.Sub("deploy/kubernetes"), "*-guard.yaml")
            .SelectMany(static file => Policies(Manifests.Parse(File.ReadAllText(file))));

        Policies(Render("replicas=3")).ShouldBe(ofManifests, ignoreOrder: true);
    }

    private static Manifests Render(string values, params string[] options) =>
        Manifests.Parse(Helm("template", values, options).ShouldSucceed().Output);

    private static ToolResult Helm(string verb, string values, params string[] options) => Tool.Run("env",
    [
        "KUBECONFIG=/dev/null", Tool.Find("helm"), verb, Checkout.Sub("deploy/helm/torc"), "--kube-version=1.34.0",
        "--set", "image.repository=registry.example/torc", "--set", values, .. options,
    ]);
}
