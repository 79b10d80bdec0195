using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Torc.Node;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Platform.Tls;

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
    internal SslStreamCertificateContext? Own { get; private init; }

    /// <summary>The trusted CAs. Null if no port uses TLS, or if <c>tls-ca-cert-file</c> is not set.</summary>
    internal X509Certificate2Collection? Authorities { get; private init; }

    /// <summary>The client options for connections to other nodes, or null if no port uses TLS.</summary>
    internal TlsClient? Dialling { get; private init; }

    /// <summary>How error messages refer to the trusted CAs.</summary>
    internal static string Trusted => $"the CAs in {TlsSettings.AuthorityFile.Name}";

    internal TlsMode ModeOf(Setting<TlsMode> port) => TlsSettings.ModeOf(Settings, port);

    /// <summary>Whether any port uses TLS.</summary>
    internal static bool IsWanted(SettingValues settings) => Ports.Any(port => TlsSettings.ModeOf(settings, port) != TlsMode.Off);

    /// <exception cref="SettingException">A setting or a file is invalid.</exception>
    internal static TlsPolicy Load(SettingValues settings) => Make(settings, ReadFiles(settings));

    /// <summary>Rereads the files, and returns a new policy if they have changed, or else this one.</summary>
    /// <exception cref="SettingException">A file is invalid.</exception>
    internal TlsPolicy Again()
    {
        Files? files = ReadFiles(Settings);
        return files == _files ? this : Make(Settings, files);
    }

    /// <summary>The certificates in use, for INFO. A node presents the same certificate as server and client.</summary>
    internal CertificatesDescription Describe()
    {
        X509Certificate2? client = ModeOf(TlsSettings.Peers) == TlsMode.Off ? null : Own?.TargetCertificate;
        return new(Of(Own?.TargetCertificate), Of(client), Of(Authorities?.MinBy(CertificateInfo.End)));

        static CertificateDescription? Of(X509Certificate2? certificate) => certificate is null
            ? null
            : new(certificate.SerialNumber, new DateTimeOffset(CertificateInfo.End(certificate)).ToUnixTimeSeconds());
    }

    /// <summary>Returns a warning for each certificate that has expired or will expire soon.</summary>
    internal IEnumerable<string> Endings(DateTime utcNow)
    {
        if (Own is null)
            yield break;
        foreach (X509Certificate2 certificate in Own.IntermediateCertificates.Prepend(Own.TargetCertificate).Where(Ends))
            yield return $"the certificate {Ending(certificate)}. Put a new one in {_files!.Certificate.Path} ('torc "
                + "certificates --renew' creates one); the node reloads it automatically";
        foreach (X509Certificate2 authority in (Authorities ?? []).Where(Ends))
            yield return $"the CA {Ending(authority)}. Switch to certificates from another CA, and remove this one "
                + $"from {_files!.Authorities!.Path}";

        bool Ends(X509Certificate2 certificate) => CertificateInfo.EndsSoon(certificate, utcNow);

        string Ending(X509Certificate2 certificate) =>
            CertificateInfo.OutOfTime(certificate, utcNow) ?? $"{CertificateInfo.Name(certificate)} expires on "
                + $"{CertificateInfo.Day(CertificateInfo.End(certificate))}";
    }

    private static Files? ReadFiles(SettingValues settings)
    {
        if (Ports.FirstOrDefault(port => TlsSettings.ModeOf(settings, port) != TlsMode.Off) is not { } first)
            return null;
        if (settings.Get(TlsSettings.UserOfCertificate) == SwitchChoice.On
            && settings.Get(TlsSettings.ClientCertificates) == CertificateRequirement.No
            && settings.Get(TlsSettings.HttpCertificates) == CertificateRequirement.No)
            throw Lacks(TlsSettings.UserOfCertificate,
                $"clients are not asked for a certificate. Set {TlsSettings.ClientCertificates.Name} to yes or "
                + "optional");
        Setting? verifying = TlsSettings.ModeOf(settings, TlsSettings.Peers) != TlsMode.Off ? TlsSettings.Deciding(settings, TlsSettings.Peers)
            : settings.Get(TlsSettings.ClientCertificates) != CertificateRequirement.No ? TlsSettings.ClientCertificates
            : settings.Get(TlsSettings.HttpCertificates) != CertificateRequirement.No ? TlsSettings.HttpCertificates
            : null;
        Setting asking = TlsSettings.Deciding(settings, first);
        return new Files(Read(TlsSettings.CertificateFile, asking)!, Read(TlsSettings.KeyFile, asking)!, Read(TlsSettings.AuthorityFile, verifying));

        PemFile? Read(Setting<string> file, Setting? neededBy) => settings.Get(file) is { Length: > 0 } path ? PemFile.Read(file.Name, path)
            : neededBy is null ? null
            : throw Lacks(neededBy,
                $"it requires {file.Name}, which is not set. 'torc certificates' creates the files and prints the "
                + "settings for them");

        SettingException Lacks(Setting setting, string why) => new($"{setting.Name} ({settings.PlaceOf(setting)}): {why}.");
    }

    private static TlsPolicy Make(SettingValues settings, Files? files)
    {
        if (files is null)
            return new TlsPolicy(settings, null);
        try
        {
            return MakeOf(settings, files);
        }
        catch (Exception error) when (error is CryptographicException or NotSupportedException)
        {
            throw files.Certificate.Wrong($"cannot be used: {error.Message.TrimEnd('.')}");
        }
    }

    private static TlsPolicy MakeOf(SettingValues settings, Files files)
    {
        X509Certificate2 own = files.Certificate.CertificateWith(files.Key);
        X509Certificate2Collection between = [.. files.Certificate.Certificates().Skip(1)];
        X509Certificate2Collection? authorities = files.Authorities?.Certificates();
        if (CertificateInfo.OutOfTime(own, DateTime.UtcNow) is { } late)
            throw files.Certificate.Wrong(
                $"cannot be used: the certificate {late}. Create a new one with 'torc certificates --renew'");
        if (own.Extensions.OfType<X509EnhancedKeyUsageExtension>().Any() && !CertificateInfo.Names(own, CertificateInfo.ForServers))
            throw files.Certificate.Wrong(
                $"contains the client certificate {CertificateInfo.Name(own)}. Use a node certificate");
        if (TlsSettings.ModeOf(settings, TlsSettings.Peers) != TlsMode.Off)
            CheckForPeers(files.Certificate, own, between, authorities!);
        var context = SslStreamCertificateContext.Create(own, between, offline: true);
        return new TlsPolicy(settings, files)
        {
            Own = context,
            Authorities = authorities,
            Dialling = new TlsClient(authorities, authorities is null ? "the system's CAs" : Trusted, context)
            {
                TakesAnyName = authorities is not null,
            },
        };
    }

    /// <summary>Validates the node's certificate as its peers will, assuming that they trust the same CAs.</summary>
    private static void CheckForPeers(PemFile file, X509Certificate2 own, X509Certificate2Collection between, X509Certificate2Collection authorities)
    {
        if (!CertificateInfo.Names(own, CertificateInfo.ForServers) || !CertificateInfo.Names(own, CertificateInfo.ForClients))
            throw file.Wrong(
                "cannot be used between nodes, which both accept and open connections: its extended key usage must "
                + "include serverAuth and clientAuth");
        using var chain = new X509Chain { ChainPolicy = CertificateInfo.Policy(authorities) };
        chain.ChainPolicy.ExtraStore.AddRange(between);
        if (!chain.Build(own))
            throw file.Wrong($"would be refused by other nodes: the certificate {CertificateInfo.WhyRefused(own, chain, Trusted)}");
    }

    private sealed record Files(PemFile Certificate, PemFile Key, PemFile? Authorities);
}
