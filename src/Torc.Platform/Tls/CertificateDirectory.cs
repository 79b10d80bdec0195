using System.Security.Cryptography.X509Certificates;
using System.Text;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>The paths of a certificate and its private key.</summary>
internal sealed record CertificatePaths(string Certificate, string Key)
{
    internal bool Exist => File.Exists(Certificate) || File.Exists(Key);
}

/// <summary>
/// The directory of a <see cref="CertificateAuthority"/>. It contains <c>ca.crt</c> and <c>ca.key</c>, and a
/// certificate and key for each node and client.
/// </summary>
internal sealed class CertificateDirectory(string path)
{
    internal CertificatePaths AuthorityPaths => Paths("ca");

    internal CertificatePaths NodePaths(string host) => Paths("node-" + host.Replace("*", "any", StringComparison.Ordinal).Replace(':', '-'));

    internal CertificatePaths ClientPaths(string name) => Paths("client-" + name);

    /// <summary>Loads the directory's CA, or creates and saves a new CA if there is none.</summary>
    /// <exception cref="SettingException">The existing CA cannot sign certificates.</exception>
    internal CertificateAuthority OpenAuthority(DateTimeOffset now)
    {
        const string name = "the CA";
        if (!AuthorityPaths.Exist)
        {
            CertificateAuthority created = CertificateAuthority.Create(now);
            Write(AuthorityPaths, created.Pair);
            return created;
        }
        PemFile file = PemFile.Read(name, AuthorityPaths.Certificate);
        if (!File.Exists(AuthorityPaths.Key))
            throw file.Error(
                $"cannot sign without its key, {AuthorityPaths.Key}. Restore the key, or create a new CA in another "
                + "directory");
        X509Certificate2 certificate = file.CertificateWith(PemFile.Read(name, AuthorityPaths.Key));
        if (!certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(static constraints => constraints.CertificateAuthority))
            throw file.Error("is not a CA certificate. Create a new CA in another directory");
        return CertificateInfo.ValidityProblem(certificate, now.UtcDateTime) is { } problem
            ? throw file.Error($"cannot sign: {problem}. Create a new CA in another directory")
            : new CertificateAuthority(certificate);
    }

    /// <summary>Writes each file atomically. The key file is never readable by anyone but its owner.</summary>
    internal void Write(CertificatePaths paths, CertificatePair pair)
    {
        try
        {
            DurableFile.CreateDirectory(path);
            DurableFile.Replace(paths.Key, Encoding.ASCII.GetBytes(pair.Key), DurableFile.OwnerOnly);
            DurableFile.Replace(paths.Certificate, Encoding.ASCII.GetBytes(pair.Certificate), DurableFile.Public);
        }
        catch (UnauthorizedAccessException error)
        {
            throw new IOException(error.Message, error);
        }
    }

    private CertificatePaths Paths(string name) => new(Path.Combine(path, name + ".crt"), Path.Combine(path, name + ".key"));
}
