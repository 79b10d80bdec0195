using System.Buffers.Binary;
using System.IO.Hashing;
using System.Numerics;
using Torc.Core.Maps;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// Idempotent production: XCFGSET, XIDMPRECORD, and the IDMP options of XADD. The idempotency IDs are part of the
/// stream's value, so a retry is recognized through any node, and after its coordinator has failed.
/// </summary>
internal static class IdempotencyCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        EntryCommands.Family.Update("xcfgset", -2, "8.6.0", "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]",
            OnConfigure, "RW update",
            "Sets how long a stream keeps idempotency IDs, and how many for each producer. Changing either setting "
                + "discards the current IDs.",
            usesMemory: false) with { MinClusterLevel = ClusterLevel.Redis8 },
        EntryCommands.Family.Update("xidmprecord", 5, "8.6.2", "key producer idempotency-id id", OnRecord, "RW update",
            "Records an idempotency ID for an existing entry. Redis writes this command to its append-only file.",
            check: CheckRecord) with { MinClusterLevel = ClusterLevel.Redis8 },
    ];

    /// <summary>Replies with the original entry's ID if an XADD repeats an earlier one.</summary>
    public static bool TryAnswerDuplicate(ref WriteContext context, scoped in StreamView stream, in TrimOptions options)
    {
        // In an import, the source server has already detected duplicates by its own clock. It replicates a new entry
        // with an explicit ID, and a duplicate with *.
        if (options.IsReplay && !context.Arguments[options.IdAt].Is("*"u8))
            return false;
        StreamProducers producers = ProducersOf(context, stream);
        ProducerRecords records = producers.RecordsOf(context.Arguments[options.ProducerAt]);
        if (records.Find(IdempotencyIdOf(context.Arguments, options)) is not { } original)
        {
            if (options.IsReplay)
                context.Reply.Null(context.Request.Protocol);
            return options.IsReplay;
        }
        using var section = new ByteWriter();
        producers.WriteWithDuplicate(section);
        context.Event = KeyEvents.Silent;
        context.Store(new StreamEdit(stream) { Producers = section });
        context.Reply.Id(original);
        return true;
    }

    /// <summary>
    /// Encodes the stream's idempotency records, including that of a new entry. The caller disposes of the buffer.
    /// </summary>
    public static ByteWriter EncodeProducersAfterAdd(
        in WriteContext context, in StreamView stream, in TrimOptions options, StreamId id)
    {
        var section = new ByteWriter();
        ProducersOf(context, stream).WriteWithRecord(
            section, context.Arguments[options.ProducerAt], IdempotencyIdOf(context.Arguments, options), id);
        return section;
    }

    /// <summary>A stream that has not used idempotency yet gets the limits from this node's settings.</summary>
    private static StreamProducers ProducersOf(scoped in WriteContext context, scoped in StreamView stream) =>
        stream.Producers(context.Now.WallMs, context.Options.Commands.StreamIdempotency);

    private static ReadOnlySpan<byte> IdempotencyIdOf(CommandBuffer arguments, scoped in TrimOptions options) =>
        options.HashesFields ? HashFields(arguments, options.IdAt + 1) : arguments[options.ProducerAt + 1];

    /// <summary>
    /// The ID for IDMPAUTO, which does not depend on the order of the fields. Dumps contain it, so it must equal the
    /// one that Redis computes, or a retry after a migration would be added twice.
    /// </summary>
    private static byte[] HashFields(CommandBuffer arguments, int first)
    {
        using var pair = new ByteWriter();
        Span<ulong> sums = [0, 0], parities = [0, 0]; // the high half, then the low half
        byte[] hash = new byte[2 * sizeof(ulong)];
        for (int at = first; at < arguments.Count; at += 2)
        {
            pair.Clear();
            pair.Write(arguments[at]);
            pair.WriteInt64(arguments[at].Length);
            pair.Write(arguments[at + 1]);
            XxHash128.Hash(pair.Written, hash);
            for (int half = 0; half < 2; half++)
            {
                ulong bits = BinaryPrimitives.ReadUInt64BigEndian(hash.AsSpan(half * sizeof(ulong)));
                sums[half] += bits;
                parities[half] ^= bits;
            }
        }
        for (int half = 0; half < 2; half++)
        {
            ulong bits = sums[1 - half] ^ BitOperations.RotateLeft(parities[half], 1);
            BinaryPrimitives.WriteUInt64LittleEndian(hash.AsSpan(half * sizeof(ulong)), bits);
        }
        return hash;
    }

    private static void OnConfigure(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        StreamProducers producers = ProducersOf(context, stream);
        IdempotencyHeader header = producers.Header;
        string? error = context.IsLive ? TryParse(context.Arguments, ref header) : CommandErrors.NoSuchKey.Text();
        if (error is not null)
        {
            context.Reply.Error(error);
            return;
        }
        if (header != producers.Header || !producers.IsStored)
        {
            using var section = new ByteWriter();
            header.Write(section);
            context.Store(new StreamEdit(stream) { Producers = section });
        }
        context.Reply.Ok();
    }

    private static string? TryParse(CommandBuffer arguments, ref IdempotencyHeader header)
    {
        long? seconds = null, idsMax = null;
        for (int at = 2; at < arguments.Count; at += 2)
        {
            bool isDuration = arguments[at].Is("IDMP-DURATION"u8);
            if (at + 1 == arguments.Count || !(isDuration || arguments[at].Is("IDMP-MAXSIZE"u8)))
                return CommandErrors.Syntax.Text();
            (string name, int limit, string unit) = isDuration
                ? ("IDMP-DURATION", IdempotencyHeader.DurationLimitSeconds, "seconds")
                : ("IDMP-MAXSIZE", IdempotencyHeader.IdsLimit, "entries");
            ref long? setting = ref isDuration ? ref seconds : ref idsMax;
            if (setting is not null)
                return $"ERR {name} specified multiple times";
            if (!ArgumentText.TryInteger(arguments[at + 1], out long value))
                return CommandErrors.NotInteger.Text();
            if (value < 1 || value > limit)
                return $"ERR {name} must be between 1 and {limit} {unit}";
            setting = value;
        }
        header = header with { DurationSeconds = seconds ?? header.DurationSeconds, IdsMax = idsMax ?? header.IdsMax };
        return arguments.Count == 2 ? "ERR At least one parameter must be specified" : null;
    }

    private static bool CheckRecord(Request request, ByteWriter reply)
    {
        if (!StreamIdText.TryParse(request.Arguments[4], 0, out _))
            reply.Error(StreamIdText.InvalidIdError);
        else if (request.Arguments[2].IsEmpty)
            reply.Error("ERR producer ID must be non-empty"u8);
        else if (request.Arguments[3].IsEmpty)
            reply.Error("ERR idempotent ID must be non-empty"u8);
        else
            return true;
        return false;
    }

    private static void OnRecord(ref WriteContext context)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        ReadOnlySpan<byte> producer = context.Arguments[2], idempotencyId = context.Arguments[3];
        StreamId id = StreamIdText.Parse(context.Arguments[4]);
        if (!stream.Entries(id, id).MoveNext())
        {
            context.Reply.Error(context.IsLive ? "ERR No such message in stream"u8 : CommandErrors.NoSuchKey);
            return;
        }
        StreamProducers producers = ProducersOf(context, stream);
        StreamId? recorded = producers.RecordsOf(producer).Find(idempotencyId);
        if (recorded is null)
        {
            using var section = new ByteWriter();
            producers.WriteWithRecord(section, producer, idempotencyId, id);
            context.Store(new StreamEdit(stream) { Producers = section });
        }
        if (recorded is null || recorded == id)
            context.Reply.Ok();
        else
            context.Reply.Error("ERR IID already exists for this producer with a different stream ID"u8);
    }
}
