namespace Torc.Platform.Logging;

/// <summary>Log messages about encryption at rest. Their event IDs must not change.</summary>
internal static partial class EncryptionMessages
{
    [LoggerMessage(300, LogLevel.Information,
        "encryption: new files use key {KeyId}; rewriting {ClearBytes} unencrypted bytes and {PreviousBytes} bytes "
        + "encrypted with previous keys")]
    internal static partial void Rewriting(this ILogger log, string keyId, long clearBytes, long previousBytes);

    [LoggerMessage(301, LogLevel.Information,
        "encryption: all records on disk are encrypted with key {KeyId}, and no other key is needed")]
    internal static partial void AllEncrypted(this ILogger log, string keyId);

    [LoggerMessage(302, LogLevel.Information, "encryption: all records on disk are unencrypted, and no key is needed")]
    internal static partial void AllInClear(this ILogger log);
}
