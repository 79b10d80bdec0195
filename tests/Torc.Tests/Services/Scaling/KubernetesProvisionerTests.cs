using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Platform.Settings;
using Torc.Services.Scaling;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Services.Scaling;

public sealed class KubernetesProvisionerTests
{
    [Fact]
    public async Task Scaling_pods_and_their_claims_is_idempotent_and_stays_within_the_Role()
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas: 3);
        for (int time = 0; time < 2; time++)
        {
            (await Call(api, members: 3, wanted: 2)).Started.ShouldBe([Pod(3), Pod(4)]);
            api.Replicas.ShouldBe(5);
        }
        for (int time = 0; time < 2; time++)
        {
            (await Call(api, members: 4, toRemove: 4)).Failure.ShouldBeNull();
            api.Replicas.ShouldBe(4);
            api.Claims.ShouldBe(["data-torc-0", "data-torc-1", "data-torc-2", "data-torc-3"]);
        }
        api.UsedPermissions.ShouldBe(AutoscalePermissions.All, ignoreOrder: true);
    }

    [Theory]
    [InlineData(5, 3, 3, "pod torc-3 cannot be removed, because that would stop torc-4")]
    [InlineData(4, 4, 3, "pod torc-3 cannot be removed")]
    [InlineData(4, 4, 1, "pod torc-1 cannot be removed, because that would stop torc-3")]
    public async Task Scaling_down_never_stops_a_member_or_an_unrelated_pod(int replicas, int members, int toRemove, string why)
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas);
        (await Call(api, members, toRemove: toRemove)).Failure!.ShouldStartWith(why);
        (api.Replicas, api.Claims.Count).ShouldBe((replicas, replicas));
    }

    [Fact]
    public async Task A_leftover_claim_a_conflict_or_a_missing_permission_is_reported_and_changes_nothing()
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas: 4);
        api.Scale(3);
        (await Call(api, members: 3, wanted: 1)).Failure!.ShouldEndWith("kubectl delete pvc data-torc-3");
        api.Claims.Remove("data-torc-3").ShouldBeTrue();
        api.AfterScaleRead = () => api.Scale(7);
        (await Call(api, members: 3, wanted: 1)).Failure!.ShouldStartWith("Kubernetes returned 409 for PUT");
        api.Forbids = true;
        (await Call(api, members: 7, wanted: 1)).Failure
            .ShouldBe("Kubernetes returned 403 for GET /apis/apps/v1/namespaces/shop/statefulsets/torc. "
                + "Grant the pods the Role in deploy/kubernetes-autoscale.");
        api.Replicas.ShouldBe(7);
    }

    [Theory]
    [InlineData("torc-2.torc-peers.bank.svc:7379", 0, "is in the namespace bank, but the credentials are for shop")]
    [InlineData("torc-2.torc-peers.bank.svc.cluster.local:7379", 1, "is in the namespace bank")]
    [InlineData("torc-2.torc-peers.shop.svc:7379,10.0.0.3:7379", 1, "pod torc-3 is already running, and may be a member")]
    public async Task A_pod_that_may_be_a_member_of_this_or_another_cluster_is_left_alone(string members, int wanted, string why)
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas: 4);
        var call = new ProvisionerCall("order-1", wanted, wanted == 0 ? ["torc-3.torc-peers.bank.svc:7379"] : [], members.Split(','));
        await KubernetesProvisioner.Open("torc", api.Kubeconfig).Complete(call);

        call.Outcome!.Failure.ShouldNotBeNull().ShouldContain(why);
        (api.Replicas, api.Claims.Count).ShouldBe((4, 4));
    }

    [Fact]
    public async Task Only_the_pod_with_the_highest_ordinal_can_be_removed()
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas: 3);
        Provisioner provisioner = KubernetesProvisioner.Open("torc", api.Kubeconfig);
        NodeInfo[] staying = [SampleCluster.Node(0) with { PeerAddress = Pod(9) }];

        new[] { Pod(10), Pod(8), "torc-x-11.torc-peers:7379", "10.0.0.1:7379" }
            .Select(address => provisioner.CanRelease(address, staying)).ShouldBe([true, false, false, false]);
    }

    [Fact]
    public async Task An_invalid_kubeconfig_fails_startup_without_showing_its_content()
    {
        await using FakeKubernetesApi api = await FakeKubernetesApi.Start(replicas: 3);
        await File.WriteAllTextAsync(api.Kubeconfig, $"users: [{FakeKubernetesApi.Token}");

        Should.Throw<SettingException>(() => KubernetesProvisioner.Open("torc", api.Kubeconfig)).Message
            .ShouldBe($"autoscale-kubeconfig: {api.Kubeconfig} cannot be used. Specify a kubeconfig file that has a current context.");
    }

    private static string Pod(int ordinal) => $"torc-{ordinal}.torc-peers.shop.svc:7379";

    private static async Task<ProvisionerOutcome> Call(FakeKubernetesApi api, int members, int wanted = 0, int? toRemove = null)
    {
        var call = new ProvisionerCall("order-1", wanted, toRemove is { } ordinal ? [Pod(ordinal)] : [], [.. Enumerable.Range(0, members).Select(Pod)]);
        await KubernetesProvisioner.Open("torc", api.Kubeconfig).Complete(call);
        return call.Outcome!;
    }
}
