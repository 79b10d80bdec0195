using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Torc.Base;

namespace Torc.Platform.Tls;

/// <summary>Prepares a certificate and its private key for TLS handshakes.</summary>
internal static class CertificateContext
{
    /// <summary>
    /// The TLS libraries of Windows and macOS need the key in a key store, but a key from a PEM file may exist only in
    /// this process. Importing it as PKCS #12 stores it until the certificate is released.
    /// </summary>
    internal static SslStreamCertificateContext Create(X509Certificate2 own, X509Certificate2Collection? intermediates)
    {
        if (PortableMode.IsOn)
            own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), password: null);
        return SslStreamCertificateContext.Create(own, intermediates, offline: true);
    }
}
