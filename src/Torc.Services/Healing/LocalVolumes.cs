using k8s;
using k8s.Models;
using Torc.Services.Scaling;

namespace Torc.Services.Healing;

/// <summary>Decides whether a claim's volume is on a single machine whose Node no longer exists.</summary>
/// <remarks>
/// It is not enough that no Node satisfies the volume's node affinity. A network volume survives while its zone has no
/// machine, and a Node that has registered again lacks its custom labels and those of its CSI driver for a while.
/// </remarks>
internal static class LocalVolumes
{
    private const string NameField = "metadata.name";

    /// <summary>The scheduler's annotation that names the Node for which a volume was provisioned.</summary>
    private const string SelectedNode = "volume.kubernetes.io/selected-node";

    /// <summary>Returns why the volume may still have its data, or null if its machine is missing.</summary>
    internal static async Task<string?> FindReasonToKeep(KubernetesSession session, V1PersistentVolumeClaim claim)
    {
        if (claim.Status?.Phase == "Lost")
        {
            return $"{claim.Name()} is in the phase Lost, which says nothing about its disk. Recreate the volume "
                + "object, or delete the claim and the pod if the data is gone";
        }
        if (claim.Status?.Phase != "Bound")
            return $"{claim.Name()} is not bound";
        V1PersistentVolume volume = await session.Client.CoreV1.ReadPersistentVolumeAsync(
            claim.Spec.VolumeName, cancellationToken: session.Cancelled);
        V1NodeSelectorRequirement[] conditions = volume.Spec.NodeAffinity?.Required?.NodeSelectorTerms is [var term]
            ? [.. (term.MatchExpressions ?? []).Concat(term.MatchFields ?? []).Where(NamesOneMachine)]
            : [];
        if (conditions.Length == 0)
            return $"the volume of {claim.Name()} is not tied to one machine";

        IEnumerable<(string? Labels, string? Fields)> byLabel = conditions
            .Where(static condition => condition.Key != NameField)
            .Select(static (string?, string?) (condition) => ($"{condition.Key} in ({condition.Values[0]})", null));
        IEnumerable<(string? Labels, string? Fields)> byName = conditions
            .Select(static condition => condition.Values[0])
            .Append(claim.GetAnnotation(SelectedNode)).OfType<string>().Distinct()
            .Select(static (string?, string?) (name) => (null, $"{NameField}={name}"));
        foreach ((string? labels, string? fields) in byLabel.Concat(byName))
        {
            V1NodeList machines = await session.Client.CoreV1.ListNodeAsync(
                labelSelector: labels, fieldSelector: fields, limit: 1, cancellationToken: session.Cancelled);
            if (machines.Items.Count > 0 || !string.IsNullOrEmpty(machines.Metadata?.ContinueProperty))
                return $"the machine of {claim.Name()} is still a Kubernetes Node";
        }
        return null;
    }

    /// <summary>
    /// Whether an affinity rule pins a volume to one machine. It recognizes the label keys that local volumes and the
    /// CSI drivers for local disks use.
    /// </summary>
    private static bool NamesOneMachine(V1NodeSelectorRequirement condition) =>
        condition is { OperatorProperty: "In", Values.Count: 1 }
        && condition.Key.Split('/')[^1] is NameField or "hostname" or "node" or "nodename" or "nodeid";
}
