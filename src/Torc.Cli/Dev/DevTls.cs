using Torc.Cli.Client;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Cli.Dev;

/// <summary>
/// Sets up TLS for a development cluster. Unless the user supplies certificates, it creates a CA and one certificate
/// for all nodes in the cluster's directory.
/// </summary>
internal static class DevTls
{
    private const string Folder = "certificates";
    private const string NodeName = "localhost";
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);

    /// <summary>Returns the options with the nodes' TLS settings and the matching client configuration added.</summary>
    /// <param name="options">The user's options.</param>
    /// <param name="isRequired">Whether the user passed <c>--tls</c>.</param>
    /// <param name="isJoin">
    /// Whether the cluster is already running, so that its existing certificates must be reused.
    /// </param>
    internal static DevOptions AddTo(DevOptions options, bool isRequired, bool isJoin)
    {
        if (isRequired && options.Settings.IsDefault(TlsSettings.Mode))
            options = options.With((TlsSettings.Mode, "required"));
        if (!TlsPolicy.IsEnabled(options.Settings))
            return options;
        if (options.Settings.Get(TlsSettings.CertificateFile).Length == 0)
            options = WithGeneratedFiles(options, isJoin);
        TlsPolicy policy = TlsPolicy.Load(options.Settings);
        bool clients = policy.ModeOf(TlsSettings.Clients) == TlsMode.Required, http = policy.ModeOf(TlsSettings.Http) == TlsMode.Required;
        bool needsClientCert = options.Settings.Get(TlsSettings.ClientCertificates) == CertificateRequirement.Yes
            || options.Settings.Get(TlsSettings.HttpCertificates) == CertificateRequirement.Yes;
        var userTls = new ClientTlsOptions
        {
            CaFile = options.Settings.Get(TlsSettings.AuthorityFile),
            Certificate = needsClientCert ? options.Settings.Get(TlsSettings.CertificateFile) : "",
            Key = needsClientCert ? options.Settings.Get(TlsSettings.KeyFile) : "",
        };
        return options with { Access = new NodeAccess(clients ? policy.Outbound : null, http ? policy.Outbound : null), Tls = userTls.EnabledFor(clients, http) };
    }

    private static DevOptions WithGeneratedFiles(DevOptions options, bool isJoin)
    {
        var directory = new CertificateDirectory(Path.Combine(options.Root, Folder));
        CertificatePaths node = directory.NodePaths(NodeName);
        if (isJoin && !node.Exist)
            throw new SettingException(
                $"{options.Root} does not contain the certificates of a running cluster. "
                    + "Use the same --data as that cluster.");
        if (!isJoin)
            directory.Write(node, directory.OpenAuthority(DateTimeOffset.UtcNow).IssueForNode([NodeName, options.Host], DateTimeOffset.UtcNow, Lifetime));
        return options.With(
            (TlsSettings.CertificateFile, node.Certificate), (TlsSettings.KeyFile, node.Key),
            (TlsSettings.AuthorityFile, directory.AuthorityPaths.Certificate));
    }
}
