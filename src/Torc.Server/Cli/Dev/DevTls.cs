using Torc.Server.Cli.Client;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Tls;

namespace Torc.Server.Cli.Dev;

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
    /// <param name="wish">The user's options.</param>
    /// <param name="isRequired">Whether the user passed <c>--tls</c>.</param>
    /// <param name="isJoin">
    /// Whether the cluster is already running, so that its existing certificates must be reused.
    /// </param>
    internal static DevOptions AddTo(DevOptions wish, bool isRequired, bool isJoin)
    {
        if (isRequired && wish.Settings.IsDefault(TlsSettings.Mode))
            wish = wish.With((TlsSettings.Mode, "required"));
        if (!TlsPolicy.IsWanted(wish.Settings))
            return wish;
        if (wish.Settings.Get(TlsSettings.CertificateFile).Length == 0)
            wish = WithOwnFiles(wish, isJoin);
        TlsPolicy policy = TlsPolicy.Load(wish.Settings);
        bool clients = policy.ModeOf(TlsSettings.Clients) == TlsMode.Required, http = policy.ModeOf(TlsSettings.Http) == TlsMode.Required;
        bool showsOwn = wish.Settings.Get(TlsSettings.ClientCertificates) == CertificateRequirement.Yes
            || wish.Settings.Get(TlsSettings.HttpCertificates) == CertificateRequirement.Yes;
        var typed = new ClientTlsOptions
        {
            Authorities = wish.Settings.Get(TlsSettings.AuthorityFile),
            Certificate = showsOwn ? wish.Settings.Get(TlsSettings.CertificateFile) : "",
            Key = showsOwn ? wish.Settings.Get(TlsSettings.KeyFile) : "",
        };
        return wish with { Access = new NodeAccess(clients ? policy.Dialling : null, http ? policy.Dialling : null), Tls = typed.For(clients, http) };
    }

    private static DevOptions WithOwnFiles(DevOptions wish, bool isJoin)
    {
        var directory = new CertificateDirectory(Path.Combine(wish.Root, Folder));
        PairPaths node = directory.OfNode(NodeName);
        if (isJoin && !node.Exist)
            throw new SettingException(
                $"{wish.Root} does not contain the certificates of a running cluster. "
                    + "Use the same --data as that cluster.");
        if (!isJoin)
            directory.Write(node, directory.OpenAuthority(DateTimeOffset.UtcNow).ForNode([NodeName, wish.Host], DateTimeOffset.UtcNow, Lifetime));
        return wish.With(
            (TlsSettings.CertificateFile, node.Certificate), (TlsSettings.KeyFile, node.Key),
            (TlsSettings.AuthorityFile, directory.OfAuthority.Certificate));
    }
}
