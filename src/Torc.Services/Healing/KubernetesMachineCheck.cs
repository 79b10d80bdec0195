using System.Diagnostics;
using k8s;
using k8s.Models;
using Torc.Core.Maps;
using Torc.Services.Scaling;

namespace Torc.Services.Healing;

/// <summary>
/// Rebuilds a pod whose local volume was lost with its machine. Such a pod stays pending, because no machine can mount
/// the volume. Once its claim is deleted, the StatefulSet gives it an empty volume, and it fetches its replicas.
/// </summary>
/// <remarks>
/// A machine that is only unreachable keeps its Node object and its pods, so a network partition never counts as a
/// loss. Neither does a pod that is pending for another reason, such as a lack of memory. A deleted Node can register
/// again with its disk intact, so every check during a grace period must find the same claims lost.
/// </remarks>
internal sealed class KubernetesMachineCheck(
    StatefulSetPods pods, KubernetesApi api, TimeSpan grace, ILogger log, CancellationToken stopping)
    : MachineCheck(log, stopping)
{
    private const string RoleAdvice = "Install the Helm chart with selfHealing.enabled, which grants the permission.";

    /// <summary>Checks are 30 seconds apart. After a longer gap than this, the Node may have returned unseen.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(2);

    /// <summary>
    /// The loss that the previous check saw. Each check clears it, and sets it again only if it finds a loss.
    /// </summary>
    private Suspicion? _suspicion;

    public override bool RebuildsInPlace => true;

    /// <summary>A monotonic clock.</summary>
    internal Func<TimeSpan> Clock { get; init; } = static () => Stopwatch.GetElapsedTime(0);

    protected override Task<MachineFinding> Examine(NodeInfo node, CancellationToken cancelled)
    {
        Suspicion? earlier = Interlocked.Exchange(ref _suspicion, null);
        return api.Call(RoleAdvice, session => Examine(session, node.PeerAddress, earlier), cancelled);
    }

    private async Task<MachineFinding> Examine(KubernetesSession session, string address, Suspicion? earlier)
    {
        if (pods.OrdinalOf(address) is not (>= 0 and int ordinal))
            return new MachineFinding(false, $"{address} is not the name of a pod of {pods.SetName}.");
        pods.CheckNamespace(address, session.Namespace);
        string name = $"{pods.SetName}-{ordinal}";
        V1Pod? pod = await KubernetesSession.NullIfNotFound(session.Client.CoreV1.ReadNamespacedPodAsync(
            name, session.Namespace, cancellationToken: session.Cancelled));
        if (pod is null)
            return new MachineFinding(false, $"the pod {name} does not exist. Check the replica count of {pods.SetName}.");
        if (!string.IsNullOrEmpty(pod.Spec.NodeName))
            return new MachineFinding(false, $"the pod {name} is assigned to the machine {pod.Spec.NodeName}.");

        List<V1PersistentVolumeClaim> lost = [];
        List<string> deleted = []; // for example by a check that was interrupted
        string reasonToKeep = "it has no volume claim of its own";
        foreach (string claimName in ClaimsOf(pod))
        {
            if (await session.FindClaim(claimName) is not { } claim)
                deleted.Add(claimName);
            else if (await LocalVolumes.FindReasonToKeep(session, claim) is { } reason)
                reasonToKeep = reason;
            else
                lost.Add(claim);
        }
        if (lost.Count + deleted.Count == 0)
            return new MachineFinding(false, $"the pod {name} is pending, but its volume is not lost: {reasonToKeep}.");
        IEnumerable<string> names = deleted.Concat(lost.Select(static claim => claim.Name()));
        string loss = $"no machine can mount {string.Join(", ", names)}";
        if (lost.Count > 0 && IsWithinGrace(lost, earlier))
        {
            return new MachineFinding(false, $"{loss}, but its Node may register again. The claim will be deleted if "
                + $"the Node stays missing for {(long)grace.TotalSeconds} s.");
        }
        await Delete(session, lost, pod);
        return new MachineFinding(
            true, $"{loss}. Deleted the claim and the pod {name}, which will start with an empty volume.");
    }

    /// <summary>Records that the claims look lost now, and returns whether it is too early to delete them.</summary>
    private bool IsWithinGrace(List<V1PersistentVolumeClaim> lost, Suspicion? earlier)
    {
        string uids = string.Join(',', lost.Select(static claim => claim.Uid()));
        TimeSpan now = Clock();
        TimeSpan since = earlier?.Uids == uids && now - earlier.LastSeen <= GapMax ? earlier.Since : now;
        _suspicion = new Suspicion(uids, since, now);
        return now - since < grace;
    }

    /// <summary>The claims that the StatefulSet made for this pod, as opposed to those that pods share.</summary>
    private static IEnumerable<string> ClaimsOf(V1Pod pod) => (pod.Spec.Volumes ?? [])
        .Where(volume => volume.PersistentVolumeClaim?.ClaimName == $"{volume.Name}-{pod.Name()}")
        .Select(static volume => volume.PersistentVolumeClaim.ClaimName);

    /// <summary>The pod goes last, so that its successor cannot find an old claim.</summary>
    private static async Task Delete(KubernetesSession session, List<V1PersistentVolumeClaim> claims, V1Pod pod)
    {
        ICoreV1Operations core = session.Client.CoreV1;
        foreach (V1PersistentVolumeClaim claim in claims)
        {
            await KubernetesSession.NullIfNotFound(core.DeleteNamespacedPersistentVolumeClaimAsync(
                claim.Name(), session.Namespace, WithUidPrecondition(claim), cancellationToken: session.Cancelled));
            await session.AwaitDeletion(claim.Name(), claim.Uid());
        }
        await KubernetesSession.NullIfNotFound(core.DeleteNamespacedPodAsync(
            pod.Name(), session.Namespace, WithUidPrecondition(pod), cancellationToken: session.Cancelled));
    }

    /// <summary>Keeps a deletion from hitting a newer object of the same name.</summary>
    private static V1DeleteOptions WithUidPrecondition(IKubernetesObject<V1ObjectMeta> read) =>
        new() { Preconditions = new V1Preconditions { Uid = read.Uid() } };

    /// <summary>
    /// The claims with these UIDs have looked lost in every check from <c>Since</c> to <c>LastSeen</c>.
    /// </summary>
    private sealed record Suspicion(string Uids, TimeSpan Since, TimeSpan LastSeen);
}
