using k8s;
using k8s.Models;
using Torc.Core.Maps;
using Torc.Server.Services.Scaling;

namespace Torc.Server.Services.Healing;

/// <summary>
/// Rebuilds a pod whose local volume was lost with its machine. Such a pod stays pending, because no machine can mount
/// the volume. Once its claim is deleted, the StatefulSet gives it an empty volume, and it fetches its replicas.
/// </summary>
/// <remarks>
/// A machine that is only unreachable keeps its Node object and its pods, so a network partition never counts as a
/// loss. Neither does a pod that is pending for another reason, such as a lack of memory.
/// </remarks>
internal sealed class KubernetesMachineCheck(
    StatefulSetPods pods, KubernetesApi api, ILogger log, CancellationToken stopping) : MachineCheck(log, stopping)
{
    private const string RoleAdvice = "Install the Helm chart with selfHealing.enabled, which grants the permission.";

    public override bool RebuildsInPlace => true;

    protected override Task<MachineFinding> Examine(NodeInfo node, CancellationToken cancelled) =>
        api.Call(RoleAdvice, session => Examine(session, node.PeerAddress), cancelled);

    private async Task<MachineFinding> Examine(KubernetesSession session, string address)
    {
        if (pods.OrdinalOf(address) is not (>= 0 and int ordinal))
            return new MachineFinding(false, $"{address} is not the name of a pod of {pods.Set}.");
        pods.CheckNamespace(address, session.Namespace);
        string name = $"{pods.Set}-{ordinal}";
        ICoreV1Operations core = session.Client.CoreV1;
        V1Pod? pod = await KubernetesSession.Find(
            core.ReadNamespacedPodAsync(name, session.Namespace, cancellationToken: session.Cancelled));
        if (pod is null)
            return new MachineFinding(false, $"the pod {name} does not exist. Check the replica count of {pods.Set}.");
        if (!string.IsNullOrEmpty(pod.Spec.NodeName))
            return new MachineFinding(false, $"the pod {name} is assigned to the machine {pod.Spec.NodeName}.");

        List<string> lost = [];
        foreach (string claim in ClaimsOf(pod))
        {
            if (await ReleaseIfLost(session, claim))
                lost.Add(claim);
        }
        if (lost.Count == 0)
            return new MachineFinding(false, $"the pod {name} is pending, but its volume is not lost.");
        await KubernetesSession.Find(core.DeleteNamespacedPodAsync(
            name, session.Namespace, Only(pod), cancellationToken: session.Cancelled));
        return new MachineFinding(true, $"no machine can mount {string.Join(", ", lost)}. Deleted the claim and the "
            + $"pod {name}, which will start with an empty volume.");
    }

    /// <summary>The claims that the StatefulSet made for this pod, as opposed to those that pods share.</summary>
    private static IEnumerable<string> ClaimsOf(V1Pod pod) => (pod.Spec.Volumes ?? [])
        .Where(volume => volume.PersistentVolumeClaim?.ClaimName == $"{volume.Name}-{pod.Name()}")
        .Select(static volume => volume.PersistentVolumeClaim.ClaimName);

    /// <summary>Returns true once a lost claim no longer exists, also if an interrupted check deleted it.</summary>
    private static async Task<bool> ReleaseIfLost(KubernetesSession session, string name)
    {
        if (await session.FindClaim(name) is not { } claim)
            return true;
        if (!await IsLost(session, claim))
            return false;
        await KubernetesSession.Find(session.Client.CoreV1.DeleteNamespacedPersistentVolumeClaimAsync(
            name, session.Namespace, Only(claim), cancellationToken: session.Cancelled));
        await session.AwaitDeletion(name, claim.Uid());
        return true;
    }

    private static async Task<bool> IsLost(KubernetesSession session, V1PersistentVolumeClaim claim)
    {
        if (claim.Status?.Phase == "Lost")
            return true;
        if (claim.Status?.Phase != "Bound")
            return false;
        ICoreV1Operations core = session.Client.CoreV1;
        V1PersistentVolume volume =
            await core.ReadPersistentVolumeAsync(claim.Spec.VolumeName, cancellationToken: session.Cancelled);
        if (volume.Spec.NodeAffinity?.Required?.NodeSelectorTerms is not { Count: > 0 } terms)
            return false;
        if (volume.Spec is { Local: null, HostPath: null } && !terms.All(NamesMachine))
            return false;
        foreach (V1NodeSelectorTerm term in terms)
        {
            V1NodeList machines = await core.ListNodeAsync(
                labelSelector: LabelSelectorOf(term), limit: 1, cancellationToken: session.Cancelled);
            if (machines.Items.Count > 0 || !string.IsNullOrEmpty(machines.Metadata?.ContinueProperty))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Whether a term ties a volume to one machine, as CSI drivers for local disks do. A network disk is tied only to a
    /// zone, and survives while that zone has no machine.
    /// </summary>
    private static bool NamesMachine(V1NodeSelectorTerm term) => (term.MatchExpressions ?? []).Any(static condition =>
        condition.Key.Split('/')[^1] is "hostname" or "node" or "nodename" or "nodeid");

    /// <summary>
    /// Leaves out the conditions that a label selector cannot express. More machines then match, which can only keep a
    /// volume from counting as lost.
    /// </summary>
    private static string LabelSelectorOf(V1NodeSelectorTerm term) => string.Join(',', (term.MatchExpressions ?? [])
        .Select(static condition => condition.OperatorProperty switch
        {
            "In" => $"{condition.Key} in ({string.Join(',', condition.Values)})",
            "NotIn" => $"{condition.Key} notin ({string.Join(',', condition.Values)})",
            "Exists" => condition.Key,
            "DoesNotExist" => $"!{condition.Key}",
            _ => null,
        })
        .OfType<string>());

    /// <summary>Keeps a deletion from hitting a newer object of the same name.</summary>
    private static V1DeleteOptions Only(IKubernetesObject<V1ObjectMeta> read) =>
        new() { Preconditions = new V1Preconditions { Uid = read.Uid() } };
}
