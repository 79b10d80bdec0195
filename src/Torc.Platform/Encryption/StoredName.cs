using System.Buffers;
using System.Security.Cryptography;
using Torc.Storage.Disk;

namespace Torc.Platform.Encryption;

/// <summary>
/// The name of a log file on disk. An encrypted file's name includes its key ID and salt:
/// <code>
///   segment-0000000000000007.torc                                                      unencrypted
///   segment-0000000000000007.1f0c9a6be2d47a55.8c2e0d41b7a9f3665d10c4e87b92aa03.torc    encrypted
///                            key id, 8 bytes  salt, 16 random bytes
/// </code>
/// These are in the name instead of a file header for four reasons: a rename gives a recycled file its new salt
/// atomically, one bad sector cannot make a whole segment unreadable, offsets and lengths are unchanged, and a missing
/// key is never mistaken for corruption.
/// </summary>
/// <param name="Name">The logical name that the store uses.</param>
/// <param name="KeyId">The ID of the encryption key, or empty for an unencrypted file.</param>
/// <param name="Salt">The salt in hexadecimal, or empty for an unencrypted file.</param>
internal readonly record struct StoredName(string Name, string KeyId, string Salt)
{
    private const int SaltBytes = 16;
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789abcdef");

    internal bool IsEncrypted => KeyId.Length > 0;

    internal string OnDisk => IsEncrypted ? $"{Path.GetFileNameWithoutExtension(Name)}.{KeyId}.{Salt}{Path.GetExtension(Name)}" : Name;

    /// <summary>Creates a name with a new random salt, or an unencrypted name if the key is null.</summary>
    internal static StoredName Generate(string name, EncryptionKey? key) =>
        key is null ? new StoredName(name, "", "") : new StoredName(name, key.Id, RandomNumberGenerator.GetHexString(2 * SaltBytes, lowercase: true));

    internal static StoredName Parse(string onDisk) =>
        onDisk.Split('.') is [string stem, { Length: 2 * EncryptionKey.IdBytes } keyId, { Length: 2 * SaltBytes } salt, string ending]
            && !(keyId + salt).AsSpan().ContainsAnyExcept(Digits) && LogFiles.HoldsRecords($"{stem}.{ending}")
            ? new StoredName($"{stem}.{ending}", keyId, salt)
            : new StoredName(onDisk, "", "");
}
