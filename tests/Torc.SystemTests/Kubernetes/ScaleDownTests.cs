using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Kubernetes;

/// <summary>No tool stops a member by lowering the replica count, and the intended ways to shrink still work.</summary>
[Trait(Nightly.Trait, Nightly.Kubernetes)]
public sealed class ScaleDownTests : IDisposable
{
    private const string Scale = "kubectl scale statefulset torc --replicas 3";
    private const string Rollback = "helm rollback torc 1 --force-conflicts";
    private const string Upgrade = "helm upgrade torc deploy/helm/torc --values my-values.yaml";
    private static readonly string Sync = SyncWith("replicas=3");
    private readonly TestCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    [SystemFact(Need.Network)]
    public void Only_the_autoscaler_shrinks_an_autoscaled_cluster()
    {
        _cluster.Install("autoscaling: {enabled: true}\nsettings: {partitions: 8}");
        _cluster.WriteKeys();
        _cluster.Command(0, "torc.autoscale cool-down 3");
        _cluster.Command(0, "torc.autoscale bounds 4 4");
        _cluster.Command(0, "torc.autoscale on");
        _cluster.AwaitReady(4);

        ShouldBeRefused(Sync, Scale, Rollback);
        string machine = PowerOffLastPod();
        ShouldBeRefused(Sync, Scale, Rollback);
        _cluster.Run($"kubectl label node {machine} power-");
        _cluster.AwaitReady(4);
        _cluster.Try(SyncWith("replicas=4,replicationFactor=2")).Errors
            .ShouldContain("replicationFactor must stay 3");

        _cluster.Run("kubectl delete statefulset torc --cascade=orphan");
        _cluster.Try(Sync).Errors.ShouldContain("would stop torc-3");
        _cluster.Run(Upgrade);

        _cluster.Command(0, "torc.autoscale bounds 3 3");
        _cluster.Await("the fourth claim to be deleted", () => _cluster.Uid("pvc/data-torc-3") == "");
        _cluster.ShouldHaveKeys();
    }

    [SystemFact(Need.Network)]
    public void A_pod_is_removed_only_after_its_node_has_left()
    {
        _cluster.Install("settings: {partitions: 8}");
        _cluster.WriteKeys();
        _cluster.Grow(4);

        _cluster.Run("kubectl annotate pod torc-3 torc/removable=true");
        ShouldBeRefused(Rollback, Scale, Sync);
        _cluster.Run("kubectl annotate pod torc-3 torc/removable-");

        // The last pod gets a setting with which it cannot start, and the last good revision has three pods.
        _cluster.Run($"{Upgrade} --set replicas=4,settings.no-such-setting=1");
        _cluster.AwaitReady(3);
        _cluster.Await("the new pod", () => _cluster.Logs("torc-3").Contains("no-such-setting"));
        ShouldBeRefused(Rollback, Sync);
        _cluster.Run($"{Upgrade} --set replicas=4");
        _cluster.DeletePods("torc-3");
        _cluster.AwaitReady(4);

        _cluster.Run("kubectl exec torc-0 -- torc leave 3");
        _cluster.AwaitReady(3);
        _cluster.Run($"{Upgrade} --dry-run=server; {Scale} --dry-run=server");
        string withNewSetting = SyncWith("settings.slowlog-max-len=77");
        ShouldBeRefused(withNewSetting);
        _cluster.FollowGuide("The scale guard");
        _cluster.Run($"{withNewSetting} --dry-run=server");
        _cluster.Run(Upgrade);
        _cluster.Await("the last pod to end", () => _cluster.Uid("pod/torc-3") == "");
        _cluster.ShouldHaveKeys();
    }

    /// <summary>Applies the rendered StatefulSet, as a sync of Argo CD or a drift correction of Flux does.</summary>
    private static string SyncWith(string values) =>
        $"helm template torc deploy/helm/torc --values my-values.yaml --set {values} "
        + "--show-only templates/statefulset.yaml | kubectl apply --server-side --force-conflicts -f -";

    private void ShouldBeRefused(params string[] commands)
    {
        string pod = _cluster.Uid("pod/torc-3");
        foreach (string command in commands)
        {
            ToolResult result = _cluster.Try(command);
            _cluster.Get("statefulset/torc", ".spec.replicas").ShouldBe("4", command);
            result.Errors.ShouldContain("would stop torc-3", customMessage: command);
        }
        _cluster.Uid("pod/torc-3").ShouldBe(pod);
    }

    private string PowerOffLastPod()
    {
        string machine = _cluster.MachineOf(3);
        _cluster.Run($"kubectl label node {machine} power=off");
        _cluster.AwaitReady(3);
        return machine;
    }
}
