namespace Torc.Protocols.Resp;

/// <summary>A Redis version that Torc can report. Clients use it to choose commands, but it changes no reply.</summary>
public sealed class RedisRelease
{
    private RedisRelease(int major, int minor) => (Text, Number) = ($"{major}.{minor}.0", (major << 16) | (minor << 8));

    public static RedisRelease Redis7 { get; } = new(7, 2);

    public static RedisRelease Redis8 { get; } = new(8, 8);

    public string Text { get; }

    /// <summary>The major, minor and patch numbers in one byte each, as in <c>redis.REDIS_VERSION_NUM</c>.</summary>
    public int Number { get; }
}
