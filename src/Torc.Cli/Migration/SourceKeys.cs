using Torc.Cli.Client;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>The values that some keys had at one position in the replication stream.</summary>
/// <param name="ReplicationId">The stream's ID, or null before Redis 4.0.</param>
/// <param name="Offset">The position in that stream.</param>
/// <param name="Values">Each key's record, or null if the key does not exist.</param>
internal sealed record KeyCopy(string? ReplicationId, long Offset, Dictionary<KeyName, SourceRecord?> Values);

/// <summary>Reads individual keys from the primary that an import follows.</summary>
/// <param name="connect">Opens a connection to that primary.</param>
/// <param name="limits">The cluster's size limits.</param>
internal sealed class SourceKeys(Func<ICommandChannel> connect, ValueLimits limits)
{
    private const int RepliesPerKey = 3;

    private int? _majorVersion;

    internal ValueLimits Limits => limits;

    /// <summary>Valkey reports 7, the version of Redis that it derives from.</summary>
    internal int MajorVersion => _majorVersion ??= ReadMajorVersion();

    /// <summary>Reads the keys atomically, so in a Redis Cluster they must be in one hash slot.</summary>
    /// <exception cref="RefusedException">The source does not allow one of the commands.</exception>
    internal KeyCopy Read(IReadOnlyList<KeyName> keys)
    {
        bool hasExpireTime = MajorVersion >= 7;
        // INFO comes first, because reading an expired key adds its deletion to the stream.
        using CommandBatch batch = new CommandBatch().Add("MULTI").Add("INFO", "replication").Add("TIME");
        foreach ((int database, byte[] key) in keys)
            batch.Add("SELECT", database).Add("DUMP", key).Add(hasExpireTime ? "PEXPIRETIME" : "PTTL", key);
        IReadOnlyList<RespValue> replies = Call(batch.Add("EXEC"))[^1].Items;
        ThrowIfRefused(replies);
        IReadOnlyList<RespValue> time = replies[1].Items;
        long ttlStartMs = hasExpireTime ? 0 : (NumberOf(time[0]) * 1_000) + (NumberOf(time[1]) / 1_000);
        var values = new Dictionary<KeyName, SourceRecord?>();
        foreach ((KeyName key, RespValue[] parts) in keys.Zip(replies.Skip(2).Chunk(RepliesPerKey)))
        {
            long expiresAtMs = parts[2].Integer < 0 ? 0 : ttlStartMs + parts[2].Integer;
            bool isMissing = parts[1].IsNull || parts[2].Integer == -2; // -2 is the TTL of a missing key
            values[key] = isMissing ? null : Decode(key, expiresAtMs, parts[1].Bytes.Span);
        }
        return long.TryParse(FieldOf(replies[0], "master_repl_offset"), out long offset)
            ? new KeyCopy(FieldOf(replies[0], "master_replid"), offset, values)
            : throw new RefusedException("INFO has no replication offset");
    }

    private static long NumberOf(RespValue text) => long.TryParse(text.Bytes.Span, out long number) ? number : 0;

    private static string? FieldOf(RespValue info, string name) => Array.Find(
        info.Text.Split("\r\n"), line => line.StartsWith($"{name}:", StringComparison.Ordinal))?[(name.Length + 1)..];

    private static void ThrowIfRefused(IEnumerable<RespValue> replies)
    {
        if (replies.FirstOrDefault(static reply => reply.IsError) is { } error)
            throw RestoreTarget.IsTransient(error.Text) ? new IOException(error.Text) : new RefusedException(error.Text);
    }

    private SourceRecord Decode(KeyName name, long expiresAtMs, ReadOnlySpan<byte> dump) =>
        RdbValues.TryRestore(name.Key, expiresAtMs, dump, out string problem) is not { } value
            ? new UnsupportedRecord(name.Database, name.Key, problem)
        : limits.ExceededSetting(value) is { } setting
            ? new UnsupportedRecord(name.Database, name.Key, $"it is too large for the cluster's setting {setting}")
        : new KeyRecord(name.Database, PostponedExpiry.Postpone(value));

    private int ReadMajorVersion()
    {
        using CommandBatch batch = new CommandBatch().Add("INFO", "server");
        return int.TryParse(FieldOf(Call(batch)[0], "redis_version")?.Split('.')[0], out int major) ? major : 0;
    }

    private RespValue[] Call(CommandBatch batch)
    {
        using ICommandChannel source = connect();
        RespValue[] replies = source.Call(batch);
        ThrowIfRefused(replies);
        return replies;
    }
}
