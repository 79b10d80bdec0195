using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Torc.Aspire.Hosting;

/// <summary>
/// Adds Torc to an Aspire application. The resource is healthy when <c>/readyz</c> returns 200, links to Torc's
/// dashboard, and sends metrics and traces to the Aspire dashboard. Data stays in memory unless you add a data volume
/// or directory.
/// </summary>
public static class TorcBuilderExtensions
{
    /// <summary>No image is published, so the image name must not resolve to a public registry.</summary>
    private const string Registry = "localhost";

    private const int ClientsPort = 6379;
    private const int HttpPort = 8379;
    private const string Volume = "/data";

    /// <summary>
    /// Adds a node that runs in a container. The image is <c>localhost/torc</c>, tagged with this package's version.
    /// Use <c>WithImageRegistry</c> or <c>WithDockerfile</c> to choose another image.
    /// </summary>
    /// <param name="port">The host port for Redis clients, or null to pick a free port.</param>
    /// <param name="password">The password, or null to generate a random password.</param>
    public static IResourceBuilder<TorcContainerResource> AddTorc(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, IResourceBuilder<ParameterResource>? password = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddResource(new TorcContainerResource(name, PasswordOf(builder, name, password)))
            .WithImage("torc", typeof(TorcBuilderExtensions).Assembly.GetName().Version!.ToString(3))
            .WithImageRegistry(Registry)
            .WithEndpoint(port, ClientsPort, name: ITorcResource.ClientsEndpoint)
            .WithHttpEndpoint(targetPort: HttpPort, name: ITorcResource.HttpEndpoint)
            .AsNode();
    }

    /// <summary>
    /// Adds a node that runs as a local process. This requires Linux, and is not supported in publish mode.
    /// </summary>
    /// <param name="command">
    /// The <c>torc</c> executable: a name in PATH, or a path relative to the app host's directory.
    /// </param>
    /// <param name="port">The port for Redis clients, or null to pick a free port.</param>
    /// <param name="password">The password, or null to generate a random password.</param>
    public static IResourceBuilder<TorcExecutableResource> AddTorcExecutable(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, string command = "torc",
        int? port = null, IResourceBuilder<ParameterResource>? password = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(command);
        if (builder.ExecutionContext.IsPublishMode)
            throw new InvalidOperationException(
                $"'{name}' is a local executable, which cannot be published. "
                + "Use AddTorc where builder.ExecutionContext.IsPublishMode is true.");
        string program = command.Contains('/', StringComparison.Ordinal) ? Path.GetFullPath(command, builder.AppHostDirectory) : command;
        return builder.AddResource(new TorcExecutableResource(name, program, builder.AppHostDirectory, PasswordOf(builder, name, password)))
            .WithArgs("serve")
            .WithEndpoint(port, name: ITorcResource.ClientsEndpoint, env: VariableOf("port"))
            .WithHttpEndpoint(name: ITorcResource.HttpEndpoint, env: VariableOf("http-port"))
            .WithEndpoint(name: "peers", env: VariableOf("peer-port"))
            .WithUrlForEndpoint("peers", static url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
            .AsNode();
    }

    /// <summary>Stores the data in a volume, so that it survives restarts.</summary>
    /// <param name="name">The volume's name, or null to derive it from the application and resource names.</param>
    public static IResourceBuilder<TorcContainerResource> WithDataVolume(this IResourceBuilder<TorcContainerResource> torc, string? name = null) =>
        torc.WithVolume(name ?? VolumeNameGenerator.Generate(torc, "data"), Volume).WithSetting("storage", "log");

    /// <summary>Stores the data in a directory, so that it survives restarts.</summary>
    /// <param name="path">The directory, relative to the app host's directory.</param>
    public static IResourceBuilder<TorcExecutableResource> WithDataDirectory(this IResourceBuilder<TorcExecutableResource> torc, string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return torc.WithSetting("data", path).WithSetting("storage", "log");
    }

    /// <summary>Sets a Torc setting, such as <c>maxmemory</c>. <c>torc serve --help</c> lists the names.</summary>
    public static IResourceBuilder<T> WithSetting<T>(this IResourceBuilder<T> torc, string name, string value)
        where T : ITorcResource
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return torc.WithEnvironment(VariableOf(name), value);
    }

    private static IResourceBuilder<T> AsNode<T>(this IResourceBuilder<T> torc)
        where T : ITorcResource =>
        torc.WithEnvironment(context => context.EnvironmentVariables[VariableOf("requirepass")] = torc.Resource.Password)
            .WithSetting("storage", "memory")
            .WithSetting("cluster-port", "off")
            .WithHttpHealthCheck("/readyz", endpointName: ITorcResource.HttpEndpoint)
            .WithUrlForEndpoint(ITorcResource.HttpEndpoint, static url => url.DisplayText = "Dashboard")
            .WithIconName("Database")
            .WithOtlpExporter();

    /// <summary>
    /// Returns the given password or generates one. A generated password has no special characters, because a comma
    /// would terminate it in the connection string.
    /// </summary>
    private static ParameterResource PasswordOf(IDistributedApplicationBuilder builder, string name, IResourceBuilder<ParameterResource>? given) =>
        given?.Resource ?? ParameterResourceBuilderExtensions.CreateDefaultPasswordParameter(builder, $"{name}-password", special: false);

    private static string VariableOf(string setting) => "TORC_" + setting.ToUpperInvariant().Replace('-', '_');
}
