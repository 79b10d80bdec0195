namespace Torc.Protocols.Memcached;

/// <summary>
/// Error lines, without the trailing CR LF. Where memcached has a message for the same error, the text is identical,
/// because clients compare it.
/// </summary>
public static class MemcachedErrors
{
    public const string UnknownCommand = "ERROR";
    public const string BadFormat = "CLIENT_ERROR bad command line format";
    public const string DeleteFormat = BadFormat + ".  Usage: delete <key> [noreply]";
    public const string BadDataChunk = "CLIENT_ERROR bad data chunk";
    public const string InvalidExpiry = "CLIENT_ERROR invalid exptime argument";
    public const string InvalidDelta = "CLIENT_ERROR invalid numeric delta argument";
    public const string NotNumber = "CLIENT_ERROR cannot increment or decrement non-numeric value";
    public const string BadToken = "CLIENT_ERROR bad token in command line format";
    public const string UnknownFlag = "CLIENT_ERROR invalid flag";
    public const string RepeatedFlag = "CLIENT_ERROR duplicate flag";
    public const string InvalidOrRepeatedFlag = "CLIENT_ERROR invalid or duplicate flag";
    public const string BadBase64Key = "CLIENT_ERROR error decoding key";
    public const string OpaqueTooLong = "CLIENT_ERROR opaque token too long";
    public const string BadModeLength = "CLIENT_ERROR incorrect length for M token";
    public const string BadStoreMode = "CLIENT_ERROR invalid mode for ms M token";
    public const string BadArithmeticMode = "CLIENT_ERROR invalid mode for ma M token";
    public const string TooLarge = "SERVER_ERROR object too large for cache";
    public const string OutOfMemory = "SERVER_ERROR out of memory storing object";
    public const string Unauthenticated = "CLIENT_ERROR unauthenticated";
    public const string WrongPassword = "CLIENT_ERROR authentication failure";
    public const string PasswordFormat = "CLIENT_ERROR bad authentication token format";
    public const string MemoryLimitTooSmall = "MEMLIMIT_TOO_SMALL cannot set maxbytes to less than 8m";
    public const string TooManyClients = "ERROR Too many open connections";

    public const string LineTooLong = "CLIENT_ERROR line too long: only lists of keys may have more than 8192 bytes";
    public const string BinaryFormat =
        "Invalid arguments: the magic byte is wrong, or the lengths in the header do not fit the opcode";
    public const string HttpNotSupported = "CLIENT_ERROR this port is for memcached clients, not for HTTP";
    public const string DelayedFlush =
        "CLIENT_ERROR flush_all with a delay is not supported: send it without a delay at the time you need it";
}
