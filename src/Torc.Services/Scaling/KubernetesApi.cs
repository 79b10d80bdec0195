using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Torc.Platform.Settings;

namespace Torc.Services.Scaling;

/// <summary>Connects to the Kubernetes API server, and turns its failures into messages for the operator.</summary>
internal sealed class KubernetesApi
{
    private readonly Func<KubernetesClientConfiguration> _configure;

    private KubernetesApi(Func<KubernetesClientConfiguration> configure) => _configure = configure;

    /// <summary>
    /// Checks the credentials without sending a request. It never falls back to a default kubeconfig.
    /// </summary>
    /// <param name="neededBy">The setting that needs Kubernetes.</param>
    /// <param name="kubeconfig">A file, or empty for the pod's service account.</param>
    /// <exception cref="SettingException">There are no usable credentials.</exception>
    internal static KubernetesApi Open(Setting neededBy, string kubeconfig)
    {
        if (kubeconfig.Length == 0)
        {
            return KubernetesClientConfiguration.IsInCluster()
                ? new KubernetesApi(KubernetesClientConfiguration.InClusterConfig)
                : throw new SettingException($"{neededBy.Name} is set, but no service account token was found. Mount one "
                    + $"in the pod, or set {ScalingSettings.Kubeconfig.Option}.");
        }
        try
        {
            Read(kubeconfig);
        }
        catch (ProvisionerException error)
        {
            throw new SettingException(error.Message);
        }
        return new KubernetesApi(() => Read(kubeconfig));
    }

    /// <param name="roleAdvice">The advice to add to the error if a permission is missing.</param>
    /// <param name="work">Sends the requests.</param>
    /// <param name="cancelled">Cancels the requests.</param>
    /// <exception cref="ProvisionerException">A request failed.</exception>
    internal async Task<T> Call<T>(
        string roleAdvice, Func<KubernetesSession, Task<T>> work, CancellationToken cancelled)
    {
        KubernetesClientConfiguration configuration = _configure(); // each time, because tokens are rotated
        using var client = new Kubernetes(configuration);
        try
        {
            return await work(new KubernetesSession(client, configuration.Namespace ?? "default", cancelled));
        }
        catch (HttpOperationException error)
        {
            bool isDenied = error.Response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized;
            throw new ProvisionerException(
                $"Kubernetes returned {(int)error.Response.StatusCode} for {error.Request.Method} "
                + $"{error.Request.RequestUri.AbsolutePath}.{(isDenied ? $" {roleAdvice}" : "")}");
        }
        catch (HttpRequestException error)
        {
            throw new ProvisionerException(
                $"cannot reach Kubernetes at {configuration.Host}: {error.GetBaseException().Message}.");
        }
    }

    /// <summary>Drops the parser's message, because it may quote a token from the file.</summary>
    private static KubernetesClientConfiguration Read(string kubeconfig)
    {
        try
        {
            return KubernetesClientConfiguration.BuildConfigFromConfigFile(new FileInfo(kubeconfig));
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            throw new ProvisionerException(
                $"{ScalingSettings.Kubeconfig.Name}: {kubeconfig} "
                + $"{(File.Exists(kubeconfig) ? "cannot be used" : "does not exist")}. Specify a kubeconfig file that "
                + "has a current context.");
        }
    }
}

/// <summary>The client of one <see cref="KubernetesApi.Call"/>.</summary>
internal sealed record KubernetesSession(Kubernetes Client, string Namespace, CancellationToken Cancelled)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The result of a request, or null if its object does not exist.</summary>
    internal static async Task<T?> NullIfNotFound<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request;
        }
        catch (HttpOperationException error) when (error.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    internal Task<V1PersistentVolumeClaim?> FindClaim(string name) =>
        NullIfNotFound(Client.CoreV1.ReadNamespacedPersistentVolumeClaimAsync(name, Namespace, cancellationToken: Cancelled));

    /// <summary>Waits until a claim is gone or, if its UID is given, has been replaced by a new claim.</summary>
    internal async Task AwaitDeletion(string claim, string? uid = null)
    {
        while (await FindClaim(claim) is { } found && (uid is null || found.Uid() == uid))
            await Task.Delay(PollInterval, Cancelled);
    }
}
