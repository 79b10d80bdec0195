using k8s;
using k8s.Models;
using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Platform.Settings;

namespace Torc.Services.Scaling;

/// <summary>
/// Changes the replica count of the StatefulSet whose pods are the members. New nodes get the ordinals after the last
/// member's, so a retried request asks for the same pods. Only the last ordinals can be removed, and their volume
/// claims are deleted too, because a node that has left must not come back with its data.
/// </summary>
internal sealed class KubernetesProvisioner(StatefulSetPods pods, KubernetesApi api) : Provisioner
{
    private const string RoleAdvice = "Grant the pods the Role in deploy/kubernetes-autoscale.";

    public override string Name => "kubernetes";

    /// <exception cref="SettingException">There are no usable credentials.</exception>
    internal static Provisioner Open(string set, string kubeconfig) =>
        new KubernetesProvisioner(new StatefulSetPods(set), KubernetesApi.Open(ScalingSettings.StatefulSet, kubeconfig));

    public override bool CanRelease(string address, IReadOnlyList<NodeInfo> staying) =>
        pods.OrdinalOf(address) is >= 0 and int ordinal
        && staying.All(node => pods.OrdinalOf(node.PeerAddress) < ordinal);

    protected override Task<IReadOnlyList<string>> Run(ProvisionerCall call, CancellationToken cancelled) =>
        api.Call(RoleAdvice, session => Run(session, call), cancelled);

    private async Task<IReadOnlyList<string>> Run(KubernetesSession session, ProvisionerCall call)
    {
        V1StatefulSet set = await session.Client.AppsV1.ReadNamespacedStatefulSetAsync(
            pods.SetName, session.Namespace, cancellationToken: session.Cancelled);
        string last = call.Members.MaxBy(pods.OrdinalOf)!;
        int lastOrdinal = pods.OrdinalOf(last);
        if (lastOrdinal < 0)
            throw new ProvisionerException(
                $"no member advertises the name of a pod of {pods.SetName}. Start the pods with --advertise "
                + "POD.SERVICE.NAMESPACE.svc.");
        pods.CheckNamespace(last, session.Namespace);
        if (call.NodesToAdd > 0 && lastOrdinal + 1 < EndOf(set) && call.Members.Any(member => pods.OrdinalOf(member) < 0))
            throw new ProvisionerException(
                $"pod {pods.SetName}-{lastOrdinal + 1} is already running, and may be a member that does not advertise "
                + "its name. Start all pods with --advertise POD.SERVICE.NAMESPACE.svc.");
        return call.NodesToAdd > 0
            ? await Add(session, set, last, call.NodesToAdd)
            : await Remove(session, set, lastOrdinal, [.. call.AddressesToRemove.Select(pods.OrdinalOf).Order()]);
    }

    private async Task<IReadOnlyList<string>> Add(KubernetesSession session, V1StatefulSet set, string last, int count)
    {
        int[] ordinals = [.. Enumerable.Range(pods.OrdinalOf(last) + 1, count)];
        int end = EndOf(set);
        foreach (string claim in ordinals.Where(ordinal => ordinal >= end).SelectMany(ordinal => ClaimsOf(set, ordinal)))
        {
            if (await session.FindClaim(claim) is not null)
                throw new ProvisionerException(
                    $"the volume claim {claim} is left over from an earlier pod, but a new node needs an empty volume. "
                    + $"If you no longer need it, run: kubectl delete pvc {claim}");
        }
        if (ordinals[^1] >= end)
            await Scale(session, set, ordinals[^1] + 1);
        return [.. ordinals.Select(ordinal => pods.AddressOf(ordinal, last))];
    }

    /// <summary>Returns when the claims are gone, so that a new pod cannot find an old claim.</summary>
    private async Task<IReadOnlyList<string>> Remove(
        KubernetesSession session, V1StatefulSet set, int lastMember, int[] ordinals)
    {
        int[] ending = [.. Enumerable.Range(ordinals[0], Math.Max(0, EndOf(set) - ordinals[0]))];
        if (ordinals[0] <= lastMember || ending.Except(ordinals).Any())
            throw new ProvisionerException(
                $"pod {pods.SetName}-{ordinals[0]} cannot be removed, because that would stop "
                + $"{pods.SetName}-{Math.Max(lastMember, EndOf(set) - 1)}, which the autoscaler is not allowed to stop.");
        if (ending.Length > 0)
            await Scale(session, set, ordinals[0]);
        string[] claims = [.. ordinals.SelectMany(ordinal => ClaimsOf(set, ordinal))];
        foreach (string claim in claims)
        {
            await KubernetesSession.NullIfNotFound(session.Client.CoreV1.DeleteNamespacedPersistentVolumeClaimAsync(
                claim, session.Namespace, cancellationToken: session.Cancelled));
        }
        foreach (string claim in claims)
            await session.AwaitDeletion(claim);
        return [];
    }

    /// <summary>Fails if something else has changed the replica count since the set was read.</summary>
    private async Task Scale(KubernetesSession session, V1StatefulSet set, int end)
    {
        IAppsV1Operations apps = session.Client.AppsV1;
        V1Scale scale = await apps.ReadNamespacedStatefulSetScaleAsync(
            pods.SetName, session.Namespace, cancellationToken: session.Cancelled);
        if ((scale.Spec.Replicas ?? 0) != set.Spec.Replicas)
            throw new ProvisionerException($"something else is changing the replica count of {pods.SetName}.");
        scale.Spec.Replicas = end - StartOf(set);
        await apps.ReplaceNamespacedStatefulSetScaleAsync(
            scale, pods.SetName, session.Namespace, cancellationToken: session.Cancelled);
    }

    private static int StartOf(V1StatefulSet set) => set.Spec.Ordinals?.Start ?? 0;

    /// <summary>The first ordinal without a pod.</summary>
    private static int EndOf(V1StatefulSet set) => StartOf(set) + (set.Spec.Replicas ?? 0);

    private IEnumerable<string> ClaimsOf(V1StatefulSet set, int ordinal) =>
        (set.Spec.VolumeClaimTemplates ?? []).Select(template => $"{template.Metadata.Name}-{pods.SetName}-{ordinal}");
}
