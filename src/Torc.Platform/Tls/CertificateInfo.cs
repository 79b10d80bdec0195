using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Torc.Platform.Tls;

/// <summary>Reads the fields of certificates, and explains why a certificate is invalid.</summary>
internal static class CertificateInfo
{
    /// <summary>The OIDs of the extended key usages serverAuth and clientAuth (RFC 5280).</summary>
    internal const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";

    private const string CommonNameId = "2.5.4.3";
    private const int ShownNameLengthMax = 64;
    private static readonly TimeSpan WarningPeriodMax = TimeSpan.FromDays(30);

    /// <summary>Returns the subject's common name, or null unless there is exactly one.</summary>
    internal static string? CommonName(X509Certificate2 certificate) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(static part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonNameId)
            .ToArray() is [{ } only] ? only.GetSingleElementValue() : null;

    /// <summary>
    /// Returns the subject's or issuer's name for a message. The name is untrusted input, so it is truncated and
    /// stripped of control characters.
    /// </summary>
    internal static string Name(X509Certificate2 certificate, bool ofIssuer = false) =>
        $"'{string.Concat(certificate.GetNameInfo(X509NameType.SimpleName, ofIssuer)
            .Where(static letter => !char.IsControl(letter)).Take(ShownNameLengthMax))}'";

    /// <summary>Returns the DNS names and IP addresses for which the certificate was issued.</summary>
    internal static IEnumerable<string> Hosts(X509Certificate2 certificate) => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(static names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(static address => address.ToString())));

    /// <summary>
    /// Whether the certificate explicitly lists an extended key usage. A certificate that lists none is valid for any
    /// purpose, but is not accepted as a node certificate.
    /// </summary>
    internal static bool HasUsage(X509Certificate2 certificate, string use) => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .Any(usages => usages.EnhancedKeyUsages.Cast<Oid>().Any(usage => usage.Value == use));

    internal static DateTime Expiry(X509Certificate2 certificate) => certificate.NotAfter.ToUniversalTime();

    internal static string FormatTime(DateTime utc) => utc.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Returns a message if the certificate has expired or is not valid yet, and otherwise null.</summary>
    internal static string? ValidityProblem(X509Certificate2 certificate, DateTime utcNow) =>
        utcNow > Expiry(certificate) ? $"{Name(certificate)} expired on {FormatTime(Expiry(certificate))}"
        : utcNow < certificate.NotBefore.ToUniversalTime()
            ? $"{Name(certificate)} is not valid until {FormatTime(certificate.NotBefore.ToUniversalTime())} (check the "
            + "clocks)"
        : null;

    /// <summary>
    /// Whether the certificate is in its last 30 days, or in the last third of its lifetime if that is shorter. The
    /// second rule avoids constant warnings for short-lived certificates.
    /// </summary>
    internal static bool ExpiresSoon(X509Certificate2 certificate, DateTime utcNow)
    {
        TimeSpan third = (certificate.NotAfter - certificate.NotBefore) / 3;
        return Expiry(certificate) - utcNow < (third < WarningPeriodMax ? third : WarningPeriodMax);
    }

    /// <summary>Returns a chain validation policy that downloads nothing and does not check revocation.</summary>
    /// <param name="authorities">The trusted CAs, or null for the system's trust store.</param>
    internal static X509ChainPolicy Policy(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (authorities is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(authorities);
            policy.ExtraStore.AddRange(authorities);
        }
        return policy;
    }

    /// <summary>Explains why chain validation failed, as text that follows the words "the certificate".</summary>
    /// <param name="certificate">The leaf certificate.</param>
    /// <param name="chain">The chain that the validation built.</param>
    /// <param name="trusted">How the message refers to the trusted CAs.</param>
    internal static string WhyRefused(X509Certificate2 certificate, X509Chain? chain, string trusted)
    {
        X509ChainStatusFlags faults =
            chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, status) => all | status.Status)
            ?? X509ChainStatusFlags.PartialChain;
        if ((faults & (X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid)) != 0)
            return $"{Name(certificate)} was issued by {Name(certificate, ofIssuer: true)}, which is not among "
                + $"{trusted}";
        if (chain!.ChainElements.Select(static link => ValidityProblem(link.Certificate, DateTime.UtcNow)).OfType<string>().FirstOrDefault() is { } problem)
            return problem;
        return faults.HasFlag(X509ChainStatusFlags.NotValidForUsage)
            ? $"{Name(certificate)} is not valid for this purpose (check its extended key usage)"
            : $"{Name(certificate)} is invalid: {faults}";
    }
}
