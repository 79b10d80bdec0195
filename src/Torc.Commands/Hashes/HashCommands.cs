using System.Globalization;
using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Core.Rows.Counters;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Hashes;

/// <summary>The basic hash commands. Field expiry is in <see cref="FieldExpiryCommands"/>.</summary>
internal static class HashCommands
{
    public static readonly CollectionFamily Family = new("hash", "hash");

    private const int IntegerBytesMax = 20;

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("hset", -4, "2.0.0", "key field value [field value ...]", OnSet, "RW update",
            "Writes fields to a hash and returns how many of them are new.", check: CheckPairs)
            with { ElementArgumentIndex = 2 },
        Family.Update("hmset", -4, "2.0.0", "key field value [field value ...]", OnSet, "RW update",
            "Writes fields to a hash, like HSET, but replies with OK.", check: CheckPairs)
            with { Event = "hset", ElementArgumentIndex = 2 },
        Family.Update("hsetnx", 4, "2.0.0", "key field value", OnSetNew, "RW insert",
            "Writes a hash field unless it already exists.")
            with { Event = "hset", ElementArgumentIndex = 2 },
        Family.Update("hincrby", 4, "2.0.0", "key field increment", OnAdd, "RW access update",
            "Adds an integer to a hash field and returns the result. A missing field counts as 0.",
            check: static (request, reply) => ArgumentText.AreIntegers(request, 3, 3, reply))
            with { ElementArgumentIndex = 2 },
        Family.Update("hincrbyfloat", 4, "2.6.0", "key field increment", OnAddFloat, "RW access update",
            "Adds a floating-point number to a hash field and returns the result. A missing field counts as 0.",
            check: CheckFloat)
            with { ElementArgumentIndex = 2 },
        Family.Update("hdel", -3, "2.0.0", "key field [field ...]",
            static (ref WriteContext context) => ElementRemoval.Answer(ref context, RowKind.Hash), "RW delete",
            "Removes fields from a hash. Removing the last field deletes the key.", usesMemory: false)
            with { ElementArgumentIndex = 2 },
        Family.Read("hget", 3, "2.0.0", "key field", OnGet, "Reads one field of a hash.", isFast: true)
            with { ElementArgumentIndex = 2 },
        Family.Read("hmget", -3, "2.0.0", "key field [field ...]", OnGetMany,
            "Reads several fields of a hash, with nil for each missing field.", isFast: true)
            with { ElementArgumentIndex = 2 },
        Family.Read("hexists", 3, "2.0.0", "key field", OnExists,
            "Returns 1 if the hash has the field, and 0 otherwise.", isFast: true, keyFlags: "RO")
            with { ElementArgumentIndex = 2 },
        Family.Read("hlen", 2, "2.0.0", "key", OnLength, "Counts a hash's fields.", isFast: true, keyFlags: "RO"),
        Family.Read("hstrlen", 3, "3.2.0", "key field", OnValueLength,
            "Reports how many bytes a hash field holds.", isFast: true, keyFlags: "RO")
            with { ElementArgumentIndex = 2 },
        Family.Read("hgetall", 2, "2.0.0", "key", OnGetAll,
            "Reads a whole hash as field-value pairs.", tips: CommandTips.AnyOrder),
        Family.Read("hkeys", 2, "2.0.0", "key", OnNames, "Lists a hash's field names.", tips: CommandTips.AnyOrder),
        Family.Read("hvals", 2, "2.0.0", "key", OnValues,
            "Lists a hash's values, without the field names.", tips: CommandTips.AnyOrder),
        Family.Read("hrandfield", -2, "6.2.0", "key [count [WITHVALUES]]", static (in ReadContext context) => RandomElements.Answer(context, RowKind.Hash),
            "Picks hash fields at random. A positive count picks distinct fields, and a negative count allows repeats.",
            tips: CommandTips.Nondeterministic, check: CheckRandom),
        Family.Read("hscan", -3, "2.8.0", "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
            static (in ReadContext context) => ElementScan.Answer(context, RowKind.Hash),
            "Reads a hash in batches, using a cursor.",
            tips: CommandTips.Nondeterministic,
            check: static (request, reply) => ElementScan.Check(request, reply, RowKind.Hash)),
    ];

    private static bool CheckPairs(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count % 2 == 0)
            return true;
        reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return false;
    }

    private static bool CheckFloat(Request request, ByteWriter reply)
    {
        if (!ExtendedFloat.TryParse(request.Arguments[3], out ExtendedFloat increment))
            reply.Error(CommandErrors.NotFloat);
        else if (!increment.IsFinite)
            reply.Error("ERR value is NaN or Infinity"u8);
        else
            return true;
        return false;
    }

    private static void OnSet(ref WriteContext context)
    {
        if (context.Arguments.Count == 4 && context.Request.Spec.Name == "hset" && context.IsLive
            && context.Row is { Kind: RowKind.Hash, Large: null } && !ElementReader.HasExpiries(context.Row.Value))
        {
            SetOne(ref context, context.Row.Value);
            return;
        }
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        int before = fields.Count;
        CommandBuffer arguments = context.Arguments;
        for (int i = 2; i < arguments.Count; i += 2)
            Put(ref fields, arguments[i], arguments[i + 1], expiryMs: 0);
        int added = fields.Count - before;
        context.Store(RowKind.Hash, ref fields);
        if (context.Request.Spec.Name == "hmset")
            context.Reply.Ok();
        else
            context.Reply.Integer(added);
    }

    /// <summary>
    /// The fast path for setting one field of a hash without TTLs. It copies the other fields' bytes unchanged.
    /// </summary>
    private static void SetOne(ref WriteContext context, ReadOnlySpan<byte> packed)
    {
        var fields = new ElementReader(RowKind.Hash, packed, wallMs: 0);
        int count = fields.Remaining, begin = fields.NextOffset;
        bool exists = fields.MoveTo(context.Arguments[2]);
        ByteWriter to = context.UpdateValue(RowKind.Hash);
        ElementWriter.WriteHeader(to, exists ? count : count + 1);
        to.Write(packed[begin..(exists ? fields.Start : packed.Length)]);
        ElementWriter.WriteBytes(to, context.Arguments[2]);
        ElementWriter.WriteBytes(to, context.Arguments[3]);
        to.Write(packed[(exists ? fields.NextOffset : packed.Length)..]);
        context.Reply.Integer(exists ? 0 : 1);
    }

    /// <summary>Sets a field's value and expiry time.</summary>
    internal static void Put(ref ElementTable fields, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long expiryMs)
    {
        int index = fields.Find(name);
        if (index < 0)
        {
            fields.Add(name, value, expiryMs: expiryMs);
            return;
        }
        fields.SetValue(index, value);
        fields.SetExpiry(index, expiryMs);
    }

    private static void OnSetNew(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        bool isNew = fields.Find(context.Arguments[2]) < 0;
        if (isNew)
            fields.Add(context.Arguments[2], context.Arguments[3]);
        context.StoreIf(isNew, RowKind.Hash, ref fields);
        context.Reply.Integer(isNew ? 1 : 0);
    }

    private static void OnAdd(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        long increment = ArgumentText.Integer(context.Arguments[3]), old = 0;
        int index = fields.Find(context.Arguments[2]);
        bool isNumber = index < 0 || ArgumentText.TryInteger(fields.Value(index), out old);
        if (!ArgumentText.TryAdd(old, increment, out long sum) || !isNumber)
        {
            fields.Dispose();
            context.Reply.Error(isNumber ? "ERR increment or decrement would overflow"u8 : "ERR hash value is not an integer"u8);
            return;
        }
        Span<byte> text = stackalloc byte[IntegerBytesMax];
        Check.That(sum.TryFormat(text, out int length, default, CultureInfo.InvariantCulture));
        SetNumber(ref context, ref fields, index, text[..length]);
        context.Reply.Integer(sum);
    }

    private static void OnAddFloat(ref WriteContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        ExtendedFloat old = default;
        int index = fields.Find(context.Arguments[2]);
        bool isNumber = index < 0 || ExtendedFloat.TryParse(fields.Value(index), out old);
        // The increment was validated, but perhaps by an older node, which accepts numbers that underflow.
        _ = ExtendedFloat.TryParse(context.Arguments[3], out ExtendedFloat increment);
        ExtendedFloat sum = old + increment;
        if (!isNumber || !sum.IsFinite)
        {
            fields.Dispose();
            context.Reply.Error(isNumber ? "ERR increment would produce NaN or Infinity"u8 : "ERR hash value is not a float"u8);
            return;
        }
        using var text = new ByteWriter();
        sum.Format(text);
        SetNumber(ref context, ref fields, index, text.Written);
        context.Reply.Bulk(text.Written);
    }

    /// <summary>Stores the result of an increment. The field keeps its TTL.</summary>
    private static void SetNumber(ref WriteContext context, ref ElementTable fields, int index, scoped ReadOnlySpan<byte> text)
    {
        if (index < 0)
            fields.Add(context.Arguments[2], text);
        else
            fields.SetValue(index, text);
        context.Store(RowKind.Hash, ref fields);
    }

    private static void OnGet(in ReadContext context)
    {
        if (!context.TryElements(RowKind.Hash, out ElementReader fields))
            return;
        if (fields.MoveTo(context.Arguments[2]))
            context.Reply.Bulk(fields.Value);
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static void OnGetMany(in ReadContext context)
    {
        if (!context.TryOpenElements(RowKind.Hash, out ElementTable fields))
            return;
        int start = context.Reply.Length;
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count && !ReplyLimit.FailIfExceeded(context.Reply, start); i++)
        {
            int index = fields.Find(context.Arguments[i]);
            if (index >= 0)
                context.Reply.Bulk(fields.Value(index));
            else
                context.Reply.Null(context.Request.Protocol);
        }
        fields.Dispose();
    }

    private static void OnExists(in ReadContext context)
    {
        if (context.TryElements(RowKind.Hash, out ElementReader fields))
            context.Reply.Integer(fields.MoveTo(context.Arguments[2]) ? 1 : 0);
    }

    private static void OnLength(in ReadContext context)
    {
        if (context.TryElements(RowKind.Hash, out ElementReader fields))
            context.Reply.Integer(fields.Count());
    }

    private static void OnValueLength(in ReadContext context)
    {
        if (context.TryElements(RowKind.Hash, out ElementReader fields))
            context.Reply.Integer(fields.MoveTo(context.Arguments[2]) ? fields.Value.Length : 0);
    }

    private static void OnGetAll(in ReadContext context)
    {
        if (!context.TryElements(RowKind.Hash, out ElementReader fields) || context.TryStreamAll(ElementShape.Map))
            return;
        context.Reply.MapHeader(fields.Count(), context.Request.Protocol);
        while (fields.MoveNext())
        {
            context.Reply.Bulk(fields.Name);
            context.Reply.Bulk(fields.Value);
        }
    }

    private static void OnNames(in ReadContext context)
    {
        if (!context.TryElements(RowKind.Hash, out ElementReader fields) || context.TryStreamAll(ElementShape.Names))
            return;
        context.Reply.ArrayHeader(fields.Count());
        while (fields.MoveNext())
            context.Reply.Bulk(fields.Name);
    }

    private static void OnValues(in ReadContext context)
    {
        if (!context.TryElements(RowKind.Hash, out ElementReader fields) || context.TryStreamAll(ElementShape.Values))
            return;
        context.Reply.ArrayHeader(fields.Count());
        while (fields.MoveNext())
            context.Reply.Bulk(fields.Value);
    }

    private static bool CheckRandom(Request request, ByteWriter reply)
    {
        bool hasValues = request.Arguments.Count == 4 && request.Arguments[3].Is("WITHVALUES"u8);
        if (request.Arguments.Count <= 3 || hasValues)
            return RandomElements.CheckCount(request, reply);
        reply.Error(CommandErrors.Syntax);
        return false;
    }
}
