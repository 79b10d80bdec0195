using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>
/// The contents of a certificate or key file at the time it was read. Problems are reported as a one-line
/// <see cref="SettingException"/> that never includes the contents.
/// </summary>
/// <param name="Name">The setting or option that specifies the file.</param>
/// <param name="Path">The file's path.</param>
/// <param name="Text">The file's contents.</param>
internal sealed record PemFile(string Name, string Path, string Text)
{
    private const int BytesMax = 4 << 20;
    private const int RsaBitsMin = 2_048;

    internal static PemFile Read(string name, string path)
    {
        var file = new PemFile(name, path, "");
        try
        {
            // A pipe or a device has no length, and reading it might never end.
            var found = new FileInfo(path);
            long length = (found.LinkTarget is null ? found : (FileInfo)found.ResolveLinkTarget(returnFinalTarget: true)!).Length;
            return length is > 0 and <= BytesMax
                ? file with { Text = File.ReadAllText(path, Encoding.UTF8) }
                : throw file.Error(length == 0 ? "is empty" : "is too long for a PEM file");
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            throw file.Error(Directory.Exists(path)
                ? "is a directory. Specify a file in it"
                : "does not exist. Create it with 'torc certificates'");
        }
        catch (UnauthorizedAccessException)
        {
            throw file.Error($"is not readable by the user {ProcessUser.Name}");
        }
        catch (Exception error) when (error is IOException or ArgumentException)
        {
            throw file.Error($"cannot be read: {error.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Returns the certificates in file order, and throws if there are none.</summary>
    internal X509Certificate2Collection Certificates()
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(Text);
        }
        catch (CryptographicException)
        {
            throw Error("contains a damaged certificate");
        }
        return certificates.Count > 0
            ? certificates
            : throw Error("contains no certificate. Specify a PEM file with a BEGIN CERTIFICATE line");
    }

    /// <summary>Returns the first certificate, combined with the private key from another file.</summary>
    internal X509Certificate2 CertificateWith(PemFile key)
    {
        using X509Certificate2 first = Certificates()[0];
        if (!HasUsableKey(first))
            throw Error($"contains a certificate whose key is neither ECDSA nor RSA with at least {RsaBitsMin} bits");
        // These strings mark an encrypted key in PKCS #8 and in OpenSSL's traditional format.
        if (key.Text.Contains("BEGIN ENCRYPTED", StringComparison.Ordinal) || key.Text.Contains("4,ENCRYPTED", StringComparison.Ordinal))
            throw key.Error(
                "contains a key with a passphrase. Remove the passphrase: openssl pkey -in FILE -out OTHER");
        if (!key.Text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            throw key.Error("contains no private key. Specify a PEM file with a BEGIN PRIVATE KEY line");
        try
        {
            return X509Certificate2.CreateFromPem(Text, key.Text);
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            throw key.Error(
                $"does not match the certificate in {Path}. Use the key that was created with that certificate");
        }
    }

    internal SettingException Error(string problem) => new($"{Name}: {Path} {problem}.");

    /// <summary>Omits the contents, which may be a private key.</summary>
    public override string ToString() => $"{Name}: {Path}";

    private static bool HasUsableKey(X509Certificate2 certificate)
    {
        try
        {
            return certificate.GetRSAPublicKey() is { KeySize: >= RsaBitsMin } || certificate.GetECDsaPublicKey() is not null;
        }
        catch (Exception error) when (error is CryptographicException or NotSupportedException)
        {
            return false;
        }
    }
}
