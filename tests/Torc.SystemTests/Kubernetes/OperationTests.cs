using System.Text.RegularExpressions;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Kubernetes;

/// <summary>
/// Tests the Helm chart's features and the procedures in the Kubernetes guide, with real nodes in the pods.
/// </summary>
[Trait(Nightly.Trait, Nightly.Kubernetes)]
public sealed class OperationTests : IDisposable
{
    private readonly TestCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    [SystemFact(Need.Network)]
    public void A_cluster_with_every_feature_restores_a_backup_and_rotates_its_secrets()
    {
        _cluster.Run($$"""
            kubectl label namespace torc pod-security.kubernetes.io/enforce=restricted
            dotnet '{{TorcProcess.Executable}}' certificates torc.torc.svc
            cd torc-certificates
            kubectl create secret generic torc-tls --from-file ca.crt \
                --from-file tls.crt=node-torc.torc.svc.crt --from-file tls.key=node-torc.torc.svc.key
            """);
        CreateClaim("backups", "ReadWriteMany");
        _cluster.Install("""
            resources: {requests: {cpu: 500m, memory: 1Gi}, limits: null}
            settings: {partitions: 8, sql-port: 5432, hint-bytes-max: 100000000}
            zones: {enabled: true}
            onePodPerMachine: true
            tls: {enabled: true, certManager: {enabled: true, issuerRef: {name: authority}}}
            backup: {place: /backups}
            extraVolumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
            extraVolumeMounts: [{name: backups, mountPath: /backups}]
            autoscaling: {enabled: true}
            selfHealing: {enabled: true}
            monitoring: {podMonitor: {enabled: true}, prometheusRule: {enabled: true}, labels: {release: prometheus}}
            networkPolicy: {enabled: true, monitoring: [{namespaceSelector: {}}]}
            """);

        int[] pods = [0, 1, 2];
        string[] racks = [.. pods.Select(pod => _cluster.Setting(pod, "rack"))];
        racks.ShouldBe(pods.Select(pod => $"zone-{_cluster.MachineOf(pod)[0]}"));
        racks.ShouldBeUnique();
        _cluster.Setting(0, "tls-mode").ShouldBe("required");
        _cluster.Setting(0, "shards").ShouldBe("1");
        _cluster.Setting(0, "processor-budget-percent").ShouldBe("50");
        _cluster.Setting(0, "maxmemory").ShouldBe($"{768 << 20}");
        _cluster.Get("prometheusrule/torc", ".spec.groups[0].rules[*].alert").ShouldContain("TorcClusterDown");
        _cluster.Get("networkpolicy/torc", ".spec.ingress[1].ports[*].port").ShouldBe("16379 8379 6379 5432");

        _cluster.WriteKeys();
        _cluster.FollowGuide("Backing up and restoring");
        _cluster.Command(0, "set key1 overwritten");
        _cluster.FollowGuide("Backing up and restoring", block: 1).ShouldContain("Verified");
        _cluster.ShouldHaveKeys();

        string password = _cluster.Run("kubectl exec torc-0 -- printenv TORC_REQUIREPASS");
        string oldLogin = $"kubectl exec torc-0 -- env REDISCLI_AUTH={password} torc cli get key1";
        string oldSecret = _cluster.Get("secret/torc", ".data.cluster-secret");
        _cluster.FollowGuide("Rotating the secrets");
        _cluster.Run(oldLogin).ShouldBe("1");
        _cluster.FollowGuide("Rotating the secrets", block: 1);
        _cluster.Try(oldLogin).Errors.ShouldContain("WRONGPASS");
        _cluster.Get("secret/torc", ".data.cluster-secret").ShouldNotBe(oldSecret);
        _cluster.ShouldHaveKeys();
    }

    [SystemFact(Need.Network)]
    public void An_autoscaled_pod_survives_upgrades_and_volume_resizing_until_it_is_scaled_down()
    {
        const string values = """
            autoscaling: {enabled: true}
            settings: {partitions: 8}
            """;
        _cluster.Install(values);
        _cluster.WriteKeys();
        _cluster.Command(0, "torc.autoscale cool-down 3");
        _cluster.Command(0, "torc.autoscale bounds 4 4");
        _cluster.Command(0, "torc.autoscale on");
        _cluster.AwaitReady(4);
        string pods = _cluster.Get("pods", ".items[*].metadata.uid");

        _cluster.FollowGuide("Upgrading and changing settings");
        _cluster.Get("statefulset/torc", ".spec.replicas").ShouldBe("4");
        const string upgrade = "helm upgrade torc deploy/helm/torc --values my-values.yaml --set";
        _cluster.Try($"{upgrade} autoscaling.enabled=false").Errors.ShouldContain("would stop torc-3");
        _cluster.Try($"{upgrade} replicationFactor=2").Errors.ShouldContain("replicationFactor must stay 3");
        _cluster.WriteValues(values + "\nstorage: {size: 50Gi}");
        _cluster.Try("helm upgrade torc deploy/helm/torc --values my-values.yaml").Errors
            .ShouldContain("storage.size cannot change from 20Gi to 50Gi");
        _cluster.FollowGuide("Enlarging the volumes");
        _cluster.Get("pvc", ".items[*].status.capacity.storage").ShouldBe("50Gi 50Gi 50Gi 50Gi");
        _cluster.Get("pods", ".items[*].metadata.uid").ShouldBe(pods);

        _cluster.Command(0, "torc.autoscale bounds 3 3");
        _cluster.Await("the fourth claim to be deleted", () => _cluster.Uid("pvc/data-torc-3") == "");
        _cluster.Get("pods", ".items[*].metadata.name").ShouldBe("torc-0 torc-1 torc-2");
        _cluster.ShouldHaveKeys();
    }

    [SystemFact(Need.Network)]
    public void Self_healing_replaces_only_a_local_volume_whose_machine_is_gone()
    {
        CreateClaim("data-torc-1", "ReadWriteOnce");
        _cluster.Install("""
            selfHealing: {enabled: true, afterSeconds: 3}
            zones: {enabled: true}
            settings: {partitions: 8, self-heal-volume-grace-seconds: 50}
            """);
        _cluster.WriteKeys();
        string claims = _cluster.Get("pvc", ".items[*].metadata.uid");
        string machine = _cluster.MachineOf(2);

        _cluster.Run($"kubectl label node {machine} power=off");
        AwaitLogMessage($"the pod torc-2 is assigned to the machine {machine}");
        _cluster.Run($"kubectl cordon {machine}; kubectl delete pod torc-2 --force");
        AwaitLogMessage("the pod torc-2 is pending, but its volume is not lost");
        _cluster.Run($"kubectl get node {machine} -o yaml > node.yaml; kubectl delete node {machine}");
        AwaitLogMessage("no machine can mount data-torc-2");
        _cluster.Uid("pvc/data-torc-2").ShouldBeOneOf(claims.Split(' '));
        _cluster.Run($"""
            kubectl create -f node.yaml
            kubectl label node {machine} power-
            kubectl uncordon {machine}
            """);
        _cluster.AwaitReady(3);

        _cluster.Run($"""
            kubectl cordon -l kubernetes.io/hostname
            kubectl delete node {_cluster.MachineOf(1)}
            kubectl delete pod torc-1 --force --ignore-not-found
            """);
        AwaitLogMessage("the pod torc-1 is pending, but its volume is not lost");
        _cluster.Run("kubectl uncordon -l kubernetes.io/hostname");
        _cluster.AwaitReady(3);
        _cluster.Get("pvc", ".items[*].metadata.uid").ShouldBe(claims);

        _cluster.FollowGuide("Replacing a dead machine");
        AwaitLogMessage("Deleted the claim and the pod torc-2");
        _cluster.AwaitReady(3);
        _cluster.Get("pvc", ".items[*].metadata.uid").Split(' ').Except(claims.Split(' '))
            .ShouldBe([_cluster.Uid("pvc/data-torc-2")]);
        ShouldHaveRebuiltLastPod(machine);
    }

    [SystemFact(Need.Network)]
    public void An_operator_replaces_a_dead_machine()
    {
        _cluster.Install("zones: {enabled: true}\nsettings: {partitions: 8}");
        _cluster.WriteKeys();
        string machine = _cluster.MachineOf(2);

        _cluster.FollowGuide("Replacing a dead machine");
        _cluster.Await("a pending pod", () => _cluster.Get("pod/torc-2", ".status.phase") == "Pending");
        _cluster.FollowGuide("Replacing a dead machine", block: 1);

        ShouldHaveRebuiltLastPod(machine);
    }

    [SystemFact(Need.Network)]
    public void A_pod_that_is_rebuilt_in_another_zone_moves_to_that_rack()
    {
        _cluster.Install("zones: {enabled: true}\nsettings: {partitions: 8}");
        _cluster.WriteKeys();
        _cluster.Grow(4);
        string ZoneOf(int pod) => $"zone-{_cluster.MachineOf(pod)[0]}";
        string oldZone = ZoneOf(3);

        _cluster.Run($"""
            kubectl cordon -l topology.kubernetes.io/zone={oldZone}
            kubectl delete pvc data-torc-3 --wait=false
            kubectl delete pod torc-3
            """);
        _cluster.Await("the new pod", () => _cluster.Logs("torc-3").Contains("this node has lost its data"));
        _cluster.AwaitReady(4);

        string newZone = ZoneOf(3);
        newZone.ShouldNotBe(oldZone);
        _cluster.Await("the new rack", () => _cluster.Setting(3, "rack") == newZone);
        _cluster.Await("each zone to have one replica of each of the 8 partitions", () =>
            Regex.Matches(_cluster.Run("kubectl exec torc-0 -- torc ring"), @"dc1/(\S+) +100 +(\d+)")
                .GroupBy(static row => row.Groups[1].Value, static row => Convert.ToInt32(row.Groups[2].Value, 10))
                .Select(static replicas => replicas.Sum()).SequenceEqual([8, 8, 8]));
        _cluster.ShouldHaveKeys();
    }

    [SystemFact(Need.Network)]
    public void Pods_run_with_only_IPv6_addresses_and_with_the_user_that_the_platform_assigns()
    {
        _cluster.Install("""
            podAnnotations: {stand-in.test/ipv6: "true"}
            podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
            settings: {partitions: 8}
            """);

        _cluster.Run("kubectl exec torc-0 -- id -u").ShouldBe("1000680000");
        _cluster.WriteKeys();
        _cluster.Command(0, "-h torc-1.torc-peers.torc.svc get key1").ShouldBe("1");
        _cluster.ShouldHaveKeys(pod: 2);
    }

    private void ShouldHaveRebuiltLastPod(string deadMachine)
    {
        _cluster.MachineOf(2).ShouldNotBe(deadMachine);
        _cluster.Setting(2, "rack").ShouldBe($"zone-{deadMachine[0]}");
        _cluster.Logs("torc-2").ShouldContain("this node has lost its data");
        _cluster.Await("the node to catch up", () => _cluster.Logs("torc-2").Contains("finished catching up"));
        _cluster.Run($"kubectl label node {_cluster.MachineOf(0)} power=off");
        _cluster.AwaitReady(2);
        _cluster.ShouldHaveKeys(pod: 2);
    }

    private void AwaitLogMessage(string text) => _cluster.Await(text, () => _cluster.Logs().Contains(text));

    /// <summary>Creates a claim for a network volume, which has no node affinity.</summary>
    private void CreateClaim(string name, string mode) => _cluster.Run($$"""
        kubectl create -f - <<END
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata:
          name: {{name}}
        spec:
          storageClassName: network
          accessModes: [{{mode}}]
          resources:
            requests: {storage: 20Gi}
        END
        """);
}
