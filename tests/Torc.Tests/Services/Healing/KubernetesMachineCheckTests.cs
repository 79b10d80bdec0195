using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Torc.Core.Healing;
using Torc.Platform.Settings;
using Torc.Services.Healing;
using Torc.Services.Scaling;
using Torc.Tests.Core.Placement;
using Torc.Tests.Services.Scaling;

namespace Torc.Tests.Services.Healing;

/// <summary>
/// Tests when self-healing may delete the PersistentVolumeClaim of the pending pod torc-5. By default, the pod's volume
/// is on a machine whose Kubernetes Node object no longer exists.
/// </summary>
public sealed class KubernetesMachineCheckTests : IAsyncLifetime
{
    private const int GraceSeconds = 300, IntervalSeconds = 30;
    private const string Hostname = "kubernetes.io/hostname", Zone = "topology.kubernetes.io/zone";
    private const string PodPath = "/api/v1/namespaces/shop/pods/torc-5";
    private const string ClaimPath = "/api/v1/namespaces/shop/persistentvolumeclaims/data-torc-5";
    private const string VolumePath = "/api/v1/persistentvolumes/volume";

    private readonly V1PersistentVolumeClaim _claim = new()
    {
        Metadata = new V1ObjectMeta { Name = "data-torc-5", Uid = "first" },
        Spec = new V1PersistentVolumeClaimSpec { VolumeName = "volume" },
        Status = new V1PersistentVolumeClaimStatus { Phase = "Bound" },
    };

    private FakeKubernetesApi _api = null!;
    private KubernetesMachineCheck _check = null!;
    private int _seconds;

    public async ValueTask InitializeAsync()
    {
        _api = await FakeKubernetesApi.Start(replicas: 0);
        var source = new V1PersistentVolumeClaimVolumeSource { ClaimName = "data-torc-5" };
        _api.Objects[PodPath] = new V1Pod
        {
            Metadata = new V1ObjectMeta { Name = "torc-5" },
            Spec = new V1PodSpec { Volumes = [new V1Volume { Name = "data", PersistentVolumeClaim = source }] },
        };
        _api.Objects[ClaimPath] = _claim;
        SetVolume(Term($"{Hostname} In a1"));
        _check = new KubernetesMachineCheck(new StatefulSetPods("torc"),
            KubernetesApi.Open(HealingSettings.StatefulSet, _api.Kubeconfig), TimeSpan.FromSeconds(GraceSeconds),
            NullLogger.Instance, CancellationToken.None)
        {
            Clock = () => TimeSpan.FromSeconds(_seconds),
        };
    }

    public ValueTask DisposeAsync() => _api.DisposeAsync();

    [Theory]
    [InlineData($"{Hostname} In a1")]
    [InlineData($"topology.topolvm.io/node In a1;{Zone} In a")]
    [InlineData("metadata.name In a1")]
    public async Task A_claim_is_deleted_once_its_machine_has_been_missing_for_the_grace_period(string term)
    {
        SetVolume(Term(term));
        _api.Nodes.Add(Machine("a2", $"{Hostname}=a2", $"{Zone}=a"));

        await ShouldKeepClaimFor(GraceSeconds);
        (await RunCheck()).IsGone.ShouldBeTrue();

        _api.Objects.Keys.ShouldBe([VolumePath]);
    }

    [Theory]
    [InlineData("the Node returns")]
    [InlineData("a request fails")]
    [InlineData("the claim is replaced")]
    [InlineData("no check runs")]
    public async Task An_interruption_restarts_the_grace_period(string interruption)
    {
        await ShouldKeepClaimFor(GraceSeconds - IntervalSeconds);

        if (interruption == "the claim is replaced")
            _claim.Metadata.Uid = "second";
        else if (interruption == "no check runs")
            _seconds += GraceSeconds;
        else
        {
            _api.Forbids = interruption == "a request fails";
            _api.Nodes.Add(Machine("a1", $"{Hostname}=a1"));
            await ShouldKeepClaimFor(IntervalSeconds);
            _api.Forbids = false;
            _api.Nodes.Clear();
        }

        await ShouldKeepClaimFor(GraceSeconds);
        (await RunCheck()).IsGone.ShouldBeTrue();
    }

    [Fact]
    public async Task A_claim_whose_volume_object_is_missing_is_kept()
    {
        _api.Objects.Remove(VolumePath);
        _claim.Status.Phase = "Lost";

        await ShouldKeepClaimFor(2 * GraceSeconds);

        (await RunCheck()).Evidence.ShouldContain("data-torc-5 is in the phase Lost");
    }

    [Theory]
    [InlineData($"{Hostname} In a1;{Zone} In a", "a1", $"{Hostname}=a1")] // The machine has lost its zone label.
    // The machine's CSI driver has not added its label yet.
    [InlineData("topology.topolvm.io/node In a1", "a1", $"{Hostname}=a1")]
    [InlineData("csi.example/nodeid In 4711", "provisioner-node", $"{Hostname}=a1")]
    [InlineData($"{Hostname} In a1", "a1.example", $"{Hostname}=a1")]
    public async Task A_machine_that_registered_again_with_other_labels_keeps_its_volume(
        string term, string name, string label)
    {
        SetVolume(Term(term));
        _claim.SetAnnotation("volume.kubernetes.io/selected-node", "provisioner-node");
        _api.Nodes.Add(Machine(name, label));

        await ShouldKeepClaimFor(2 * GraceSeconds);
    }

    [Theory]
    [InlineData($"{Zone} In a")]
    [InlineData($"{Zone} In a;{Hostname} NotIn a3")]
    [InlineData($"{Hostname} In a1,a2")]
    [InlineData($"{Hostname} In a1|{Hostname} In a2")]
    [InlineData("example.org/disk In ssd-17")]
    public async Task A_volume_that_is_not_tied_to_one_machine_is_kept(string terms)
    {
        SetVolume([.. terms.Split('|').Select(Term)]);

        await ShouldKeepClaimFor(2 * GraceSeconds);
    }

    private static V1Node Machine(string name, params string[] labels) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = name,
            Labels = labels.Select(static label => label.Split('='))
                .ToDictionary(static pair => pair[0], static pair => pair[1]),
        },
    };

    /// <param name="conditions">"KEY OPERATOR VALUE,VALUE", separated by semicolons.</param>
    private static V1NodeSelectorTerm Term(string conditions)
    {
        ILookup<bool, V1NodeSelectorRequirement> byIsField = conditions.Split(';')
            .Select(static condition => condition.Split(' '))
            .Select(static words => new V1NodeSelectorRequirement
            {
                Key = words[0],
                OperatorProperty = words[1],
                Values = words[2].Split(','),
            })
            .ToLookup(static condition => condition.Key == "metadata.name");
        return new V1NodeSelectorTerm { MatchExpressions = [.. byIsField[false]], MatchFields = [.. byIsField[true]] };
    }

    private void SetVolume(params V1NodeSelectorTerm[] terms) => _api.Objects[VolumePath] =
        new V1PersistentVolume
        {
            Spec = new V1PersistentVolumeSpec
            {
                Local = new V1LocalVolumeSource { Path = "/disk" },
                NodeAffinity = new V1VolumeNodeAffinity { Required = new V1NodeSelector { NodeSelectorTerms = terms } },
            },
        };

    private Task<MachineFinding> RunCheck() => _check.Answer(
        new MachineInquiry(SampleCluster.Node(5) with { PeerAddress = "torc-5.torc-peers.shop.svc:7379" }));

    private async Task ShouldKeepClaimFor(int seconds)
    {
        for (int end = _seconds + seconds; _seconds < end; _seconds += IntervalSeconds)
        {
            MachineFinding finding = await RunCheck();
            finding.IsGone.ShouldBeFalse($"after {_seconds} s: {finding.Evidence}");
            _api.Objects.Keys.ShouldContain(ClaimPath);
            _api.Objects.Keys.ShouldContain(PodPath);
        }
    }
}
