using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;

namespace Torc.Scripts;

/// <summary>
/// Computes a script's ID: the SHA-1 of its source, as 40 hexadecimal digits. It only identifies scripts, and has no
/// security role.
/// </summary>
public static class ScriptHash
{
    [SuppressMessage("Security", "CA5350", Justification = "EVALSHA is defined by SHA-1")]
    public static string Compute(ReadOnlySpan<byte> source) => Convert.ToHexStringLower(SHA1.HashData(source));
}
