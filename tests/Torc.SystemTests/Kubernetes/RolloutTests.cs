using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Kubernetes;

/// <summary>
/// Tests that a rollout never stops a pod while another is down, and that the guard that ensures this blocks nothing
/// else. The guard consists of two admission policies. The first checks that the other existing pods are ready. The
/// second reads the PodDisruptionBudget, which also counts missing pods.
/// </summary>
[Trait(Nightly.Trait, Nightly.Kubernetes)]
public sealed class RolloutTests : IDisposable
{
    private const string Release = "5bbd9a3a"; // the Git commit of the earlier release to upgrade from
    private static readonly TimeSpan PolicyRefreshInterval = TimeSpan.FromSeconds(1);
    private readonly TestCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    [SystemFact(Need.Network)]
    public void A_rollout_of_the_chart_waits_for_a_pod_that_is_down()
    {
        _cluster.Install("settings: {partitions: 8}");
        _cluster.WriteKeys();

        _cluster.WriteValues("settings: {partitions: 8, slowlog-max-len: 77}");
        RollOutWithPodDown("helm upgrade torc deploy/helm/torc --values my-values.yaml");
        _cluster.FollowGuide("Upgrading and changing settings");

        _cluster.Setting(0, "slowlog-max-len").ShouldBe("77");
        _cluster.DeletePods("torc-0", "torc-1", "torc-2");
        _cluster.AwaitReady(3);
        _cluster.ShouldHaveKeys();
        _cluster.Run("kubectl scale statefulset torc --replicas 0");
        _cluster.Await("the pods to end", () => _cluster.Get("pods", ".items[*].metadata.name") == "");
    }

    [SystemFact(Need.Network)]
    public void The_manifests_upgrade_a_released_StatefulSet_and_wait_for_a_pod_that_is_down()
    {
        _cluster.Run($"""
            mkdir released
            git -C '{Checkout.Root}' archive {Release} deploy/kubernetes | tar -x -C released
            echo 'partitions = 8' | tee -a released/deploy/kubernetes/torc.conf deploy/kubernetes/torc.conf
            echo 'maxmemory = 1gb' >> deploy/kubernetes/torc.conf
            kubectl apply -k released/deploy/kubernetes
            """);
        _cluster.AwaitReady(3);
        _cluster.WriteKeys();
        _cluster.Logs("torc-0").ShouldContain("shard 1 opened", customMessage: "it counts the machine's CPUs");

        // Test the first policy alone. Deleting and recreating the guard disables the second, because the API server
        // (as of 1.34) then stops refreshing its cached PodDisruptionBudgets.
        _cluster.Run("kubectl apply -f deploy/kubernetes/rollout-guard.yaml");
        _cluster.Await("the guard", () => _cluster.Logs("kube-apiserver").Contains("Kind=PodDisruptionBudget"));
        _cluster.Run("kubectl delete -f deploy/kubernetes/rollout-guard.yaml");
        Thread.Sleep(3 * PolicyRefreshInterval); // nothing shows when the API server has dropped a policy
        _cluster.Run("kubectl apply -f deploy/kubernetes/rollout-guard.yaml");
        RollOutWithPodDown("kubectl apply -k deploy/kubernetes");
        _cluster.FollowGuide("Without Helm");

        _cluster.ShouldHaveKeys();
        _cluster.Run("kubectl exec torc-0 -- printenv DOTNET_PROCESSOR_COUNT").ShouldBe("1");
        _cluster.Setting(0, "maxmemory").ShouldBe($"{1 << 30}", "torc.conf overrides the pod's default");
    }

    /// <summary>
    /// In a rollout, the StatefulSet controller may delete a pod while another is briefly missing. The test makes that
    /// state last with a quota, and requests the deletion as the controller. It reinstalls the chart first, to check
    /// that a reinstall does not disable the second policy.
    /// </summary>
    [SystemFact(Need.Network)]
    public void The_guard_counts_a_pod_that_does_not_exist()
    {
        const string deletion = "kubectl delete pod torc-2 --dry-run=server "
            + "--as system:serviceaccount:kube-system:statefulset-controller";
        _cluster.Install("settings: {partitions: 8}");
        _cluster.Run("helm uninstall torc --wait");
        _cluster.Await("the pods to end", () => _cluster.Get("pods", ".items[*].metadata.name") == "");
        _cluster.Install("settings: {partitions: 8}");
        _cluster.Await("the guard to allow a deletion", () => _cluster.Try(deletion).ExitCode == 0);

        _cluster.Run("kubectl create quota no-more --hard pods=0");
        _cluster.Await("the quota", () => _cluster.Get("quota/no-more", ".status.hard.pods") == "0");
        _cluster.DeletePods("torc-0");

        _cluster.Uid("pod/torc-0").ShouldBeEmpty();
        _cluster.Try(deletion).Errors.ShouldContain("another Torc pod is down");
    }

    [SystemFact(Need.Network)]
    public void Without_the_guard_pods_are_replaced_only_by_eviction()
    {
        _cluster.Install("rolloutGuard: {enabled: false}\nsettings: {partitions: 8}");
        string[] before = PodUids();

        _cluster.Run("helm upgrade torc deploy/helm/torc --reuse-values --set settings.slowlog-max-len=77");
        _cluster.Await("the controller to see the change", () =>
            _cluster.Get("statefulset/torc", ".status.observedGeneration") == "2");
        PodUids().ShouldBe(before);
        _cluster.FollowGuide("Replacing pods without the guard");

        _cluster.Await("three new pods", () => PodUids().Except(before).Count() == 3);
        _cluster.AwaitReady(3);
        _cluster.Setting(2, "slowlog-max-len").ShouldBe("77");
    }

    private void RollOutWithPodDown(string change)
    {
        string machine = _cluster.MachineOf(0);
        string[] before = PodUids();
        _cluster.Run($"kubectl label node {machine} power=off");
        _cluster.AwaitReady(2);

        _cluster.Run(change);
        _cluster.Await("the controller to try to delete a pod", () => !PodUids().SequenceEqual(before)
            || _cluster.Run("kubectl describe statefulset torc").Contains("another Torc pod is down"));
        _cluster.ShouldHaveKeys(pod: 2);
        PodUids().ShouldBe(before, "the rollout deleted a pod while another was down");

        _cluster.Run($"kubectl label node {machine} power-");
        _cluster.Await("the rollout to replace every pod", () => PodUids().Except(before).Count() == 3);
    }

    private string[] PodUids() => _cluster.Get("pods", ".items[*].metadata.uid").Split(' ');
}
