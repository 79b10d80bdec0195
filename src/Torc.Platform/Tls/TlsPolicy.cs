using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Torc.Node;
using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>
/// An immutable snapshot of a node's TLS configuration: its settings, and the certificate files that were read and
/// validated together. A connection keeps the policy with which it started.
/// </summary>
internal sealed class TlsPolicy
{
    private static readonly Setting<TlsMode>[] Ports = [TlsSettings.Clients, TlsSettings.Peers, TlsSettings.Http];
    private readonly Files? _files;

    private TlsPolicy(SettingValues settings, Files? files)
    {
        Settings = settings;
        _files = files;
    }

    internal SettingValues Settings { get; }

    /// <summary>The node's certificate and key, or null if no port uses TLS.</summary>
    internal SslStreamCertificateContext? NodeCertificate { get; private init; }

    /// <summary>The trusted CAs. Null if no port uses TLS, or if <c>tls-ca-cert-file</c> is not set.</summary>
    internal X509Certificate2Collection? Authorities { get; private init; }

    /// <summary>The client options for connections to other nodes, or null if no port uses TLS.</summary>
    internal TlsClient? Outbound { get; private init; }

    /// <summary>How error messages refer to the trusted CAs.</summary>
    internal static string AuthoritiesName => $"the CAs in {TlsSettings.AuthorityFile.Name}";

    internal TlsMode ModeOf(Setting<TlsMode> port) => TlsSettings.ModeOf(Settings, port);

    /// <summary>Whether any port uses TLS.</summary>
    internal static bool IsEnabled(SettingValues settings) => Ports.Any(port => TlsSettings.ModeOf(settings, port) != TlsMode.Off);

    /// <exception cref="SettingException">A setting or a file is invalid.</exception>
    internal static TlsPolicy Load(SettingValues settings) => Make(settings, ReadFiles(settings));

    /// <summary>Rereads the files, and returns a new policy if they have changed, or else this one.</summary>
    /// <exception cref="SettingException">A file is invalid.</exception>
    internal TlsPolicy Reload()
    {
        Files? files = ReadFiles(Settings);
        return files == _files ? this : Make(Settings, files);
    }

    /// <summary>The certificates in use, for INFO. A node presents the same certificate as server and client.</summary>
    internal CertificatesDescription Describe()
    {
        X509Certificate2? client = ModeOf(TlsSettings.Peers) == TlsMode.Off ? null : NodeCertificate?.TargetCertificate;
        return new(Of(NodeCertificate?.TargetCertificate), Of(client), Of(Authorities?.MinBy(CertificateInfo.Expiry)));

        static CertificateDescription? Of(X509Certificate2? certificate) => certificate is null
            ? null
            : new(certificate.SerialNumber, new DateTimeOffset(CertificateInfo.Expiry(certificate)).ToUnixTimeSeconds());
    }

    /// <summary>Returns a warning for each certificate that has expired or will expire soon.</summary>
    internal IEnumerable<string> ExpiryWarnings(DateTime utcNow)
    {
        if (NodeCertificate is null)
            yield break;
        foreach (X509Certificate2 certificate in NodeCertificate.IntermediateCertificates.Prepend(NodeCertificate.TargetCertificate).Where(ExpiresSoon))
            yield return $"the certificate {DescribeExpiry(certificate)}. Put a new one in {_files!.Certificate.Path} ('torc "
                + "certificates --renew' creates one); the node reloads it automatically";
        foreach (X509Certificate2 authority in (Authorities ?? []).Where(ExpiresSoon))
            yield return $"the CA {DescribeExpiry(authority)}. Switch to certificates from another CA, and remove this one "
                + $"from {_files!.Authorities!.Path}";

        bool ExpiresSoon(X509Certificate2 certificate) => CertificateInfo.ExpiresSoon(certificate, utcNow);

        string DescribeExpiry(X509Certificate2 certificate) =>
            CertificateInfo.ValidityProblem(certificate, utcNow) ?? $"{CertificateInfo.Name(certificate)} expires on "
                + $"{CertificateInfo.FormatTime(CertificateInfo.Expiry(certificate))}";
    }

    private static Files? ReadFiles(SettingValues settings)
    {
        if (Ports.FirstOrDefault(port => TlsSettings.ModeOf(settings, port) != TlsMode.Off) is not { } first)
            return null;
        if (settings.Get(TlsSettings.UserOfCertificate) == SwitchChoice.On
            && settings.Get(TlsSettings.ClientCertificates) == CertificateRequirement.No
            && settings.Get(TlsSettings.HttpCertificates) == CertificateRequirement.No)
            throw SettingError(TlsSettings.UserOfCertificate,
                $"clients are not asked for a certificate. Set {TlsSettings.ClientCertificates.Name} to yes or "
                + "optional");
        Setting? caNeededBy = TlsSettings.ModeOf(settings, TlsSettings.Peers) != TlsMode.Off ? TlsSettings.EffectiveSetting(settings, TlsSettings.Peers)
            : settings.Get(TlsSettings.ClientCertificates) != CertificateRequirement.No ? TlsSettings.ClientCertificates
            : settings.Get(TlsSettings.HttpCertificates) != CertificateRequirement.No ? TlsSettings.HttpCertificates
            : null;
        Setting enabledBy = TlsSettings.EffectiveSetting(settings, first);
        return new Files(Read(TlsSettings.CertificateFile, enabledBy)!, Read(TlsSettings.KeyFile, enabledBy)!, Read(TlsSettings.AuthorityFile, caNeededBy));

        PemFile? Read(Setting<string> file, Setting? neededBy) => settings.Get(file) is { Length: > 0 } path ? PemFile.Read(file.Name, path)
            : neededBy is null ? null
            : throw SettingError(neededBy,
                $"it requires {file.Name}, which is not set. 'torc certificates' creates the files and prints the "
                + "settings for them");

        SettingException SettingError(Setting setting, string why) => new($"{setting.Name} ({settings.SourceOf(setting)}): {why}.");
    }

    private static TlsPolicy Make(SettingValues settings, Files? files)
    {
        if (files is null)
            return new TlsPolicy(settings, null);
        try
        {
            return FromFiles(settings, files);
        }
        catch (Exception error) when (error is CryptographicException or NotSupportedException)
        {
            throw files.Certificate.Error($"cannot be used: {error.Message.TrimEnd('.')}");
        }
    }

    private static TlsPolicy FromFiles(SettingValues settings, Files files)
    {
        X509Certificate2 own = files.Certificate.CertificateWith(files.Key);
        X509Certificate2Collection intermediates = [.. files.Certificate.Certificates().Skip(1)];
        X509Certificate2Collection? authorities = files.Authorities?.Certificates();
        if (CertificateInfo.ValidityProblem(own, DateTime.UtcNow) is { } problem)
            throw files.Certificate.Error(
                $"cannot be used: the certificate {problem}. Create a new one with 'torc certificates --renew'");
        if (own.Extensions.OfType<X509EnhancedKeyUsageExtension>().Any() && !CertificateInfo.HasUsage(own, CertificateInfo.ServerAuth))
            throw files.Certificate.Error(
                $"contains the client certificate {CertificateInfo.Name(own)}. Use a node certificate");
        if (TlsSettings.ModeOf(settings, TlsSettings.Peers) != TlsMode.Off)
            CheckForPeers(files.Certificate, own, intermediates, authorities!);
        SslStreamCertificateContext context = CertificateContext.Create(own, intermediates);
        return new TlsPolicy(settings, files)
        {
            NodeCertificate = context,
            Authorities = authorities,
            Outbound = new TlsClient(authorities, authorities is null ? "the system's CAs" : AuthoritiesName, context)
            {
                SkipsNameCheck = authorities is not null,
            },
        };
    }

    /// <summary>Validates the node's certificate as its peers will, assuming that they trust the same CAs.</summary>
    private static void CheckForPeers(PemFile file, X509Certificate2 own, X509Certificate2Collection intermediates, X509Certificate2Collection authorities)
    {
        if (!CertificateInfo.HasUsage(own, CertificateInfo.ServerAuth) || !CertificateInfo.HasUsage(own, CertificateInfo.ClientAuth))
            throw file.Error(
                "cannot be used between nodes, which both accept and open connections: its extended key usage must "
                + "include serverAuth and clientAuth");
        using var chain = new X509Chain { ChainPolicy = CertificateInfo.Policy(authorities) };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        if (!chain.Build(own))
            throw file.Error($"would be refused by other nodes: the certificate {CertificateInfo.WhyRefused(own, chain, AuthoritiesName)}");
    }

    private sealed record Files(PemFile Certificate, PemFile Key, PemFile? Authorities);
}
