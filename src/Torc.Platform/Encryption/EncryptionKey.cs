using System.Security.Cryptography;
using Torc.Base;

namespace Torc.Platform.Encryption;

/// <summary>
/// A master key supplied by the operator. It encrypts no data directly: each file's key is derived from it and the
/// file's salt with HKDF-SHA-256 (RFC 5869). The key ID is derived in the same way, so it reveals nothing about the key
/// and is safe to display.
/// </summary>
internal sealed class EncryptionKey
{
    internal const int Bytes = 32;
    internal const int IdBytes = 8;

    private readonly byte[] _secret;

    internal EncryptionKey(byte[] secret)
    {
        Check.That(secret.Length == Bytes);
        _secret = secret;
        Span<byte> id = stackalloc byte[IdBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, id, salt: default, "torc key id"u8);
        Id = Convert.ToHexStringLower(id);
    }

    /// <summary>The key's public identifier, as 16 hexadecimal digits.</summary>
    internal string Id { get; }

    internal KeyStream StreamOf(ReadOnlySpan<byte> salt)
    {
        Span<byte> fileKey = stackalloc byte[Bytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, fileKey, salt, "torc file key"u8);
        var stream = new KeyStream(fileKey);
        CryptographicOperations.ZeroMemory(fileKey);
        return stream;
    }
}
