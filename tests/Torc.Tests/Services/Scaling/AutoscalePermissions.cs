namespace Torc.Tests.Services.Scaling;

/// <summary>
/// The Kubernetes permissions that the autoscaling provisioner needs. A unit test compares this list with the API calls
/// that are made, and a system test compares it with the rendered RBAC Role.
/// </summary>
internal static class AutoscalePermissions
{
    internal static readonly string[] All =
    [
        "get statefulsets",
        "get statefulsets/scale",
        "update statefulsets/scale",
        "get persistentvolumeclaims",
        "delete persistentvolumeclaims",
    ];
}
