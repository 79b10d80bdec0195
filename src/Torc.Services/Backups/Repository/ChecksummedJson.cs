using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>
/// The format of the metadata files in a backup destination: JSON with a checksum at a fixed offset.
/// <code>{"format":1,"sha256":"64 digits","content":CONTENT}</code>
/// The checksum covers the bytes of the content.
/// </summary>
internal static class ChecksummedJson
{
    private const int HashDigits = 2 * SHA256.HashSizeInBytes;

    private static ReadOnlySpan<byte> FormatPrefix => "{\"format\":"u8;

    private static ReadOnlySpan<byte> Head => "{\"format\":1,\"sha256\":\""u8;

    private static ReadOnlySpan<byte> ContentPrefix => "\",\"content\":"u8;

    private static ReadOnlySpan<byte> Tail => "}\n"u8;

    internal static string Checksum(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));

    internal static byte[] Encode<T>(T value)
    {
        byte[] content = JsonSerializer.SerializeToUtf8Bytes(value, InfoOf<T>());
        return [.. Head, .. Encoding.ASCII.GetBytes(Checksum(content)), .. ContentPrefix, .. content, .. Tail];
    }

    /// <param name="name">The file name to use in a <see cref="BackupException"/>.</param>
    internal static T Decode<T>(ReadOnlySpan<byte> file, string name)
    {
        int start = Head.Length + HashDigits + ContentPrefix.Length;
        if (file.StartsWith(FormatPrefix) && file.Length > Head.Length && !file.StartsWith(Head[..(FormatPrefix.Length + 2)]))
            throw new CorruptFileException($"{name} has a format that this version of Torc does not support");
        if (!file.StartsWith(Head) || file.Length < start + Tail.Length || !file[..start].EndsWith(ContentPrefix) || !file.EndsWith(Tail)
            || Encoding.ASCII.GetString(file.Slice(Head.Length, HashDigits)) != Checksum(file[start..^Tail.Length]))
            throw new CorruptFileException($"{name} is damaged");
        try
        {
            return JsonSerializer.Deserialize(file[start..^Tail.Length], InfoOf<T>()) ?? throw new JsonException();
        }
        catch (JsonException error)
        {
            throw new CorruptFileException($"the content of {name} does not match its name", error);
        }
    }

    private static JsonTypeInfo<T> InfoOf<T>() => (JsonTypeInfo<T>)BackupJson.Default.GetTypeInfo(typeof(T))!;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(NodeSnapshot))]
[JsonSerializable(typeof(ArchiveRange))]
[JsonSerializable(typeof(ArchiveIndex))]
[JsonSerializable(typeof(BackupRequest))]
[JsonSerializable(typeof(NodeOutcome))]
[JsonSerializable(typeof(Manifest))]
[JsonSerializable(typeof(Verification))]
[JsonSerializable(typeof(BackupPolicy))]
[JsonSerializable(typeof(LedgerEntry[]))]
internal sealed partial class BackupJson : JsonSerializerContext;
