using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Torc.Platform.Tls;

/// <summary>A certificate and its private key, in PEM format.</summary>
internal sealed record CertificatePair(string Certificate, string Key)
{
    /// <summary>Omits the private key, so that it cannot leak into a log.</summary>
    public override string ToString() => Certificate;
}

/// <summary>
/// A cluster's certificate authority (CA). It generates ECDSA P-256 keys, which every client supports and which make
/// handshakes fast. A node certificate allows both server and client authentication, and a client certificate only the
/// latter, which is how a node distinguishes peers from clients.
/// </summary>
/// <param name="authority">The CA certificate, with its private key.</param>
internal sealed class CertificateAuthority(X509Certificate2 authority)
{
    internal const int ValidityYears = 10;
    private const int SerialBytes = 16;

    /// <summary>Certificates are backdated by this much to allow for clock skew.</summary>
    private static readonly TimeSpan Backdating = TimeSpan.FromHours(1);

    /// <summary>Added to every node certificate, so that local clients can connect through loopback.</summary>
    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    internal X509Certificate2 Certificate => authority;

    internal CertificatePair Pair => new(authority.ExportCertificatePem() + "\n",
        ((AsymmetricAlgorithm?)authority.GetECDsaPrivateKey() ?? authority.GetRSAPrivateKey()!).ExportPkcs8PrivateKeyPem() + "\n");

    /// <summary>Creates a CA. Its name has a random suffix, so that error messages can distinguish CAs.</summary>
    internal static CertificateAuthority Create(DateTimeOffset now)
    {
        using ECDsa key = NewKey();
        CertificateRequest request = Request($"Torc authority {RandomNumberGenerator.GetHexString(8, lowercase: true)}", key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        return new CertificateAuthority(request.CreateSelfSigned(now - Backdating, now.AddYears(ValidityYears)));
    }

    /// <param name="hosts">Names and addresses by which clients reach the node; the first is its common name.</param>
    /// <param name="now">The time of issue.</param>
    /// <param name="lifetime">The validity period, which is cut short if the CA expires earlier.</param>
    internal CertificatePair IssueForNode(IReadOnlyList<string> hosts, DateTimeOffset now, TimeSpan lifetime)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts.Concat(Loopback).Distinct())
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }
        return Issue(hosts[0], now, lifetime, names.Build(), CertificateInfo.ServerAuth, CertificateInfo.ClientAuth);
    }

    internal CertificatePair IssueForClient(string name, DateTimeOffset now, TimeSpan lifetime) => Issue(name, now, lifetime, null, CertificateInfo.ClientAuth);

    private static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private static CertificateRequest Request(string name, ECDsa key)
    {
        const int commonNameLengthMax = 64;
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name[..Math.Min(name.Length, commonNameLengthMax)]);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    private CertificatePair Issue(string name, DateTimeOffset now, TimeSpan lifetime, X509Extension? hosts, params ReadOnlySpan<string> uses)
    {
        using ECDsa key = NewKey();
        CertificateRequest request = Request(name, key);
        var usages = new OidCollection();
        foreach (string use in uses)
            usages.Add(new Oid(use));
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        bool hasKeyId = authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any();
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            authority, includeKeyIdentifier: hasKeyId, includeIssuerAndSerial: !hasKeyId));
        if (hosts is not null)
            request.CertificateExtensions.Add(hosts);
        X509SignatureGenerator signer = authority.GetECDsaPrivateKey() is { } curve
            ? X509SignatureGenerator.CreateForECDsa(curve)
            : X509SignatureGenerator.CreateForRSA(authority.GetRSAPrivateKey()!, RSASignaturePadding.Pkcs1);
        DateTimeOffset end = now + lifetime < authority.NotAfter ? now + lifetime : authority.NotAfter;
        using X509Certificate2 issued = request.Create(authority.SubjectName, signer, now - Backdating, end, RandomNumberGenerator.GetBytes(SerialBytes));
        return new CertificatePair(issued.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }
}
