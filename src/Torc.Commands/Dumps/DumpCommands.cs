using System.Buffers.Binary;
using Torc.Commands.Json;
using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Dumps;

/// <summary>DUMP and RESTORE. They use Redis's format, so that values can move between Torc and Redis.</summary>
internal static class DumpCommands
{
    public const int PayloadAt = 3;

    public const string BadDataError = "ERR Bad data format";
    public const string BadChecksumError = "ERR DUMP payload version or checksum are wrong";

    /// <summary>The RDB versions of Redis 8.8 and Valkey 9.</summary>
    public const int RedisVersionMax = 14, ValkeyVersion = 80;

    public static ReadOnlySpan<byte> BusyKeyError => "BUSYKEY Target key name already exists."u8;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "dump", Arity = 2, Kind = CommandKind.Read, OnRead = OnDump, Flags = CommandFlags.ReadOnly, Keys = KeyPositions.One, KeySpecFlags = ["RO access"],
            Categories = CategoryNames.KeyspaceReadSlow, Since = "2.6.0", Syntax = "key",
            Complexity = "O(N) in the size of the value", Tips = CommandTips.Nondeterministic, MinClusterLevel = ClusterLevel.Collections,
            Summary = "Serializes a key's value, without its TTL, for RESTORE in Torc or Redis.",
        },
        MakeRestore("restore", "2.6.0", "Creates a key from a DUMP payload of Torc, Redis 2.6 to 8.8 or Valkey 9. The "
            + "ttl is in milliseconds, and 0 means no expiry. IDLETIME and FREQ are accepted and ignored."),
        MakeRestore("restore-asking", "3.0.0", "The same as RESTORE. MIGRATE sends it from a Redis Cluster."),
    ];

    public struct Options
    {
        public bool Replaces, IsAbsolute;
    }

    private static CommandSpec MakeRestore(string name, string since, string summary) => new()
    {
        Name = name,
        Arity = -4,
        Kind = CommandKind.ReadModifyWrite,
        OnWrite = OnRestore,
        Check = Check,
        Event = "restore",
        LongArgumentAt = PayloadAt,
        LongCommand = static (steps, _) => new LongRestore(steps).Run(),
        EventsOfPlan = static call => call.Kind == CommandKind.Plan ? [new("restore", KeyAt: 1)] : [],
        TtlArgumentsMin = 4,
        MinClusterLevel = name == "restore" ? ClusterLevel.Collections : ClusterLevel.Redis8,
        Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | (name == "restore" ? 0 : CommandFlags.Asking),
        Keys = KeyPositions.One,
        KeySpecFlags = ["OW update"],
        Categories = CategoryNames.KeyspaceWriteDangerous,
        Since = since,
        Syntax = "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
        Complexity = "O(N) in the size of the value",
        Summary = summary,
    };

    private static void OnDump(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        if (DumpProducer.TryStream(context) || !FullValueLimit.Fits(context.Row, context.Reply))
            return;
        using var dump = new ByteWriter();
        // Older nodes load a time series only in its stored form.
        int convertedBytesMax = context.ClusterLevel < ClusterLevel.Redis8 ? 0 : FullValueLimit.BytesMax;
        ushort version = ValueDump.Write(
            dump, context.Row.Kind, context.Request.Key, context.Row.Value, context.Now.EarliestMs, convertedBytesMax);
        DumpWriter.End(dump, version);
        context.Reply.Bulk(dump.Written);
    }

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        ReadOnlySpan<byte> payload = request.Arguments[PayloadAt];
        return error.IsEmpty && (ValueDump.TypeOf(payload)?.CheckClusterLevelOfDump(request, payload, reply) ?? true);
    }

    /// <summary>Parses the options of RESTORE. Returns an error message, or an empty span on success.</summary>
    public static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, out Options options)
    {
        options = default;
        for (int i = 4; i < arguments.Count; i++)
        {
            if (arguments[i].Is("REPLACE"u8))
                options.Replaces = true;
            else if (arguments[i].Is("ABSTTL"u8))
                options.IsAbsolute = true;
            else if (i + 1 == arguments.Count || !(arguments[i].Is("IDLETIME"u8) || arguments[i].Is("FREQ"u8)))
                return CommandErrors.Syntax;
            else if (!ArgumentText.TryInteger(arguments[++i], out long number))
                return CommandErrors.NotInteger;
            else if (arguments[i - 1].Is("IDLETIME"u8) && number < 0)
                return "ERR Invalid IDLETIME value, must be >= 0"u8;
            else if (arguments[i - 1].Is("FREQ"u8) && number is < 0 or > 255)
                return "ERR Invalid FREQ value, must be >= 0 and <= 255"u8;
        }
        return default;
    }

    /// <summary>Returns an error message, or null on success.</summary>
    public static byte[]? TryParseTtl(CommandBuffer arguments, Instant now, out long ttlMs) =>
        !ArgumentText.TryInteger(arguments[2], out ttlMs) ? CommandErrors.NotInteger.ToArray()
        : ttlMs < 0 || !ArgumentText.TryAdd(ttlMs, now.LatestMs, out _)
            ? "ERR Invalid TTL value, must be >= 0"u8.ToArray()
        : null;

    private static void OnRestore(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        TryParse(arguments, out Options options);
        using var value = new ByteWriter();
        bool refusesUnknownVersions = context.Options.Commands.RefusesUnknownRdbVersions;
        if (context.IsLive && !options.Replaces)
            context.Reply.Error(BusyKeyError);
        else if (TryParseTtl(arguments, context.Now, out long expiryMs) is { } error)
            context.Reply.Error(error);
        else if (!TryOpen(arguments[PayloadAt], context.ValueBytesMax, refusesUnknownVersions, out DumpReader dump))
            context.Reply.Error(BadChecksumError);
        else if (!ValueDump.TryRead(ref dump, value, out RowKind kind))
            RefusePayload(context, dump.IsTooLong);
        else if (value.Length > context.ValueBytesMax)
            RefusePayload(context, isTooLong: true);
        else
            Store(
                ref context, kind, value.Written,
                options.IsAbsolute || expiryMs == 0 ? expiryMs : context.DeadlineAfter(expiryMs));
    }

    /// <summary>As in Redis 8, a checksum of zero means that the payload has none.</summary>
    public static bool TryOpen(
        ReadOnlySpan<byte> payload, int expandedBytesMax, bool refusesUnknownVersions, out DumpReader dump)
    {
        if (payload.Length >= DumpReader.FooterBytes && !payload[^sizeof(ulong)..].ContainsAnyExcept((byte)0))
            dump = new DumpReader(payload[..^DumpReader.FooterBytes], expandedBytesMax);
        else if (!DumpReader.TryOpen(payload, expandedBytesMax, out dump))
            return false;
        int version = BinaryPrimitives.ReadUInt16LittleEndian(payload[^DumpReader.FooterBytes..]);
        return version is <= RedisVersionMax or ValkeyVersion || !refusesUnknownVersions;
    }

    /// <summary>The error for a payload that cannot be loaded.</summary>
    public static string MalformedError(ReadOnlySpan<byte> payload) => ValueDump.UnsupportedType(payload) is { } type
        ? $"{BadDataError}: Torc does not support {type}"
        : BadDataError;

    private static void RefusePayload(scoped in WriteContext context, bool isTooLong)
    {
        ReadOnlySpan<byte> payload = context.Arguments[PayloadAt];
        if (isTooLong)
            context.Reply.LimitError($"{CommandErrors.StringOverLimit}: RESTORE can create a value of "
                + $"{context.ValueBytesMax} bytes; use torc import, or raise segment-bytes");
        else // a JSON document or Bloom filter that is over its limit fails to load like a malformed one
            context.Reply.Error(
                MalformedError(payload),
                isLimit: ValueDump.TypeOf(payload) is ModuleType || ValueDump.UnsupportedType(payload) is not null);
    }

    private static void Store(ref WriteContext context, RowKind kind, ReadOnlySpan<byte> value, long expiryMs)
    {
        bool isExpired = expiryMs != 0 && expiryMs <= context.Now.EarliestMs;
        if (!isExpired && kind == RowKind.Json)
        {
            JsonDocumentType.Restore(ref context, value, expiryMs);
            return;
        }
        context.Reply.Ok();
        if (isExpired && context.IsLive)
            context.Delete();
        else if (!isExpired && kind == RowKind.String)
            context.SetString(value, expiryMs);
        else if (!isExpired && kind == RowKind.Hash && ElementReader.HasExpiries(value))
            StoreFields(ref context, value, expiryMs);
        else if (!isExpired)
            context.SetValue(kind, expiryMs).Write(value);
    }

    /// <summary>Repacks a hash with field TTLs, because a large one needs its deadlines.</summary>
    private static void StoreFields(ref WriteContext context, ReadOnlySpan<byte> value, long expiryMs)
    {
        var fields = new ElementTable(RowKind.Hash, value, wallMs: 0);
        fields.Pack(context.SetValue(RowKind.Hash, expiryMs), context.ShouldIndex(fields));
        fields.Dispose();
    }
}
