using System.Globalization;
using Torc.Commands.Strings;
using Torc.Core.Rows;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Memcached;
using Torc.Protocols.Resp;

namespace Torc.Commands.Memcached;

/// <summary>
/// The handlers of the <see cref="ItemCommands"/> that write. Each writes the whole row, and an expiry time in the past
/// deletes it. Some terms come from memcached's meta protocol: to vivify is to create an item on a miss, and a client
/// wins an item when it is the first to claim the right to recompute it.
/// </summary>
internal static class ItemChanges
{
    /// <summary>
    /// The client's node translates this error into memcached's own. Nodes of released versions send and match this
    /// exact text, so it must not change.
    /// </summary>
    public const string NotNumberError = "ERR the value is no number of 64 bits without a sign";

    private const int NumberBytesMax = 20;

    private static readonly byte Stored = KeyEvents.Find("set"), Appended = KeyEvents.Find("append"), Incremented = KeyEvents.Find("incrby"),
        Deleted = KeyEvents.Find("del"), Touched = KeyEvents.Find("expire");

    public static void OnSet(ref WriteContext context)
    {
        var options = ItemOptions.Of(context.Arguments, ItemCommands.OptionsAfterValue);
        bool isConcat = options.Has(ItemOption.Append | ItemOption.Prepend);
        var attributes = new ItemAttributes(ItemCas.ForWrite(context, options), options.Flags, ItemMarks.None);
        long ttl = !isConcat ? options.Ttl : context.IsLive ? 0 : options.Vivify;
        long expiryMs = ItemOptions.ExpiryOf(ttl, ref context);
        if (options.Has(ItemOption.Modes | ItemOption.Cas) && !MayStore(ref context, options, ref attributes, ref expiryMs))
            return;
        scoped ReadOnlySpan<byte> value = context.Arguments[2], old = default;
        if (isConcat && !StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out old))
            return;
        if (!Fits(context, old.Length + value.Length))
            return;
        context.Event = isConcat ? Appended : Stored;
        if (Begin(ref context, attributes, expiryMs, isRelative: isConcat && !options.Has(ItemOption.Cas)) is { } to)
        {
            to.Write(options.Has(ItemOption.Prepend) ? value : old);
            to.Write(options.Has(ItemOption.Prepend) ? old : value);
        }
        if (options.Has(ItemOption.WithCas))
            Describe(context, attributes, expiryMs, old.Length + value.Length).Write(context.Reply, withValue: false);
        else
            Answer(context, ItemOutcome.Done);
    }

    public static void OnTouch(ref WriteContext context)
    {
        var options = ItemOptions.Of(context.Arguments, ItemCommands.OptionsAfterKey);
        context.CountsHitOrMiss = true;
        if (!context.IsLive && options.Has(ItemOption.Vivify))
        {
            Vivify(ref context, options, default, ItemMarks.Claimed);
            return;
        }
        if (!context.IsLive || context.Row.Kind != RowKind.String)
        {
            Answer(context, ItemOutcome.NotFound);
            return;
        }
        if (!CheckTypeAndCas(context, options))
            return;
        ItemAttributes before = context.Row.Attributes with { Cas = ItemCas.Of(context.Row) };
        bool needsRecache = (options.Has(ItemOption.Claim) && before.Marks == ItemMarks.Stale)
            || (options.Has(ItemOption.Recache) && context.Row.HasExpiry
                && context.Row.ExpiryMs < ItemOptions.ExpiryOf(options.Recache, ref context));
        bool wins = needsRecache && (before.Marks & ItemMarks.Claimed) == 0;
        long expiryMs =
            options.Has(ItemOption.Ttl) ? ItemOptions.ExpiryOf(options.Ttl, ref context) : context.Row.ExpiryMs;
        ItemReply item = Describe(context, before, expiryMs, context.Row.ValueLength, wins);
        if (!ItemCommands.TryAnswer(context.Row, item, options, context.Request, context.Reply) || (!wins && expiryMs == context.Row.ExpiryMs))
            return;
        context.Event = expiryMs == context.Row.ExpiryMs ? (byte)0 : Touched;
        // Writing the value again could undo a write of another data center. A chunked value has no attributes.
        bool keepsValue = !wins && context.Request.IsOrderedPerDataCenter && !context.WritesFullRow;
        if (!keepsValue && context.Row.ValueLength <= BytesMax(context))
            Begin(
                ref context, wins ? before with { Marks = before.Marks | ItemMarks.Claimed } : before, expiryMs,
                isRelative: false)?.Write(context.Row.Value);
        else if (HasPassed(context, expiryMs))
            context.Delete();
        else
            context.SetExpiry(expiryMs);
    }

    public static void OnIncrement(ref WriteContext context)
    {
        var options = ItemOptions.Of(context.Arguments, ItemCommands.OptionsAfterValue);
        Span<byte> text = stackalloc byte[NumberBytesMax];
        if (!context.IsLive && options.Has(ItemOption.Vivify))
        {
            Vivify(ref context, options, Format(options.Initial, text), ItemMarks.None);
            return;
        }
        // For an empty value, memcached reports "not a number" before it compares the CAS value.
        bool isEmpty = context is { IsLive: true, Row: { Kind: RowKind.String, ValueLength: 0 } };
        if ((!isEmpty && !CheckTypeAndCas(context, options)) || !StringRow.TryGetValue(context.Row, isLive: true, context.Reply, out ReadOnlySpan<byte> old))
            return;
        if (!MemcachedWords.TryParseUInt64(FirstWord(old), out ulong number))
        {
            context.Reply.Error(NotNumberError);
            return;
        }
        _ = MemcachedWords.TryParseUInt64(context.Arguments[2], out ulong delta);
        ReadOnlySpan<byte> value = Format(options.Has(ItemOption.Decr) ? number - Math.Min(number, delta) : unchecked(number + delta), text);
        ItemAttributes attributes = context.Row.Attributes with { Cas = ItemCas.ForWrite(context, options) };
        long expiryMs =
            options.Has(ItemOption.Ttl) ? ItemOptions.ExpiryOf(options.Ttl, ref context) : context.Row.ExpiryMs;
        context.Event = Incremented;
        Begin(ref context, attributes, expiryMs, isRelative: !options.Has(ItemOption.Cas))?.Write(value);
        Answer(context, Describe(context, attributes, expiryMs, value.Length), options, value);
    }

    public static void OnDelete(ref WriteContext context)
    {
        var options = ItemOptions.Of(context.Arguments, ItemCommands.OptionsAfterKey);
        bool isKept = options.Has(ItemOption.Invalidate | ItemOption.Empty);
        if ((!context.IsLive || isKept || options.Has(ItemOption.Cas)) && !CheckTypeAndCas(context, options))
            return;
        if (!isKept || (!options.Has(ItemOption.Empty) && context.Row.ValueLength > BytesMax(context)))
        {
            context.Event = Deleted;
            context.Delete();
            Answer(context, ItemOutcome.Done);
            return;
        }
        bool isEmptied = options.Has(ItemOption.Empty), isStale = options.Has(ItemOption.Invalidate);
        var attributes = new ItemAttributes(
            ItemCas.ForWrite(context, options), isEmptied ? 0 : context.Row.Attributes.Flags,
            isStale ? ItemMarks.Stale : ItemMarks.None);
        long expiryMs =
            options.Has(ItemOption.Ttl) ? ItemOptions.ExpiryOf(options.Ttl, ref context) : context.Row.ExpiryMs;
        context.Event = Stored;
        Begin(ref context, attributes, expiryMs, isRelative: false)?.Write(isEmptied ? default : context.Row.Value);
        Answer(context, ItemOutcome.Done);
    }

    /// <summary>
    /// Checks the storage mode and the CAS value. Writes the reply and returns false if they forbid the write.
    /// Otherwise it updates the attributes and expiry time with anything that is inherited from the old item.
    /// </summary>
    private static bool MayStore(ref WriteContext context, in ItemOptions options, ref ItemAttributes attributes, ref long expiryMs)
    {
        bool isConcat = options.Has(ItemOption.Append | ItemOption.Prepend);
        if (options.Has(ItemOption.Add))
            return !context.IsLive || Answer(context, ItemOutcome.NotStored);
        if (!context.IsLive)
            return (isConcat && options.Has(ItemOption.Vivify))
                || Answer(context,
                !isConcat && options.Has(ItemOption.Cas) ? ItemOutcome.NotFound : ItemOutcome.NotStored);
        if (!IsString(context))
            return false;
        ItemAttributes old = context.Row.Attributes;
        bool isCasMismatch = options.Has(ItemOption.Cas) && options.Cas != ItemCas.Of(context.Row);
        if (isCasMismatch && (isConcat || !options.Has(ItemOption.Invalidate)))
            return Answer(context, ItemOutcome.Exists);
        if (isConcat)
            (attributes, expiryMs) = (attributes with { Flags = old.Flags }, context.Row.ExpiryMs);
        else if (isCasMismatch)
            (attributes, expiryMs) = (attributes with { Marks = old.Marks | ItemMarks.Stale }, context.Row.ExpiryMs);
        return true;
    }

    /// <summary>
    /// Creates a missing item. If it is created as claimed, this client wins the right to recompute it.
    /// </summary>
    private static void Vivify(ref WriteContext context, in ItemOptions options, scoped ReadOnlySpan<byte> value, ItemMarks marks)
    {
        var attributes = new ItemAttributes(ItemCas.ForWrite(context, options), 0, ItemMarks.None);
        long expiryMs = ItemOptions.ExpiryOf(options.Vivify, ref context);
        context.Event = Stored;
        Begin(ref context, attributes with { Marks = marks }, expiryMs, isRelative: false)?.Write(value);
        Answer(context, Describe(context, attributes, expiryMs, value.Length, wins: marks == ItemMarks.Claimed), options, value);
    }

    /// <summary>
    /// Checks that the key holds a string, and that its CAS value matches if one was given. Otherwise it writes the
    /// reply and returns false.
    /// </summary>
    private static bool CheckTypeAndCas(in WriteContext context, in ItemOptions options) => !context.IsLive
        ? Answer(context, ItemOutcome.NotFound)
        : IsString(context) && (!options.Has(ItemOption.Cas) || options.Cas == ItemCas.Of(context.Row) || Answer(context, ItemOutcome.Exists));

    private static bool IsString(in WriteContext context)
    {
        if (context.Row.Kind != RowKind.String)
            context.Reply.Error(CommandErrors.WrongType);
        return context.Row.Kind == RowKind.String;
    }

    private static int BytesMax(in WriteContext context) => context.ValueBytesMax - context.Request.Key.Length - ChunkedRows.RecordOverheadBytes;

    private static bool Fits(in WriteContext context, int bytes)
    {
        if (bytes > BytesMax(context))
            context.Reply.Error($"{ErrorKinds.ValueTooLarge}: an item is limited to {BytesMax(context)} bytes; raise "
                + "segment-bytes to store larger items");
        return bytes <= BytesMax(context);
    }

    /// <summary>
    /// Starts writing an item, and returns the buffer for its value. If the expiry time has passed, it deletes the key
    /// and returns null. A relative write, such as an append, depends on the old value and must not be applied twice.
    /// </summary>
    private static ByteWriter? Begin(ref WriteContext context, ItemAttributes attributes, long expiryMs, bool isRelative)
    {
        if (!HasPassed(context, expiryMs))
            return context.SetMemcachedItem(attributes, expiryMs, isRelative);
        context.Event = Deleted;
        context.Delete();
        return null;
    }

    private static bool HasPassed(in WriteContext context, long expiryMs) =>
        expiryMs != 0 && expiryMs <= context.Now.EarliestMs;

    private static ItemReply Describe(in WriteContext context, ItemAttributes attributes, long expiryMs, int bytes, bool wins = false) =>
        new(attributes.Flags, attributes.Cas, ItemReply.TtlOf(expiryMs, context.Now), bytes,
            (ItemState)attributes.Marks | (wins ? ItemState.Won : ItemState.None));

    /// <summary>
    /// Replies with an outcome. Always returns false, so that a failed check can reply and return in one expression.
    /// </summary>
    private static bool Answer(in WriteContext context, ItemOutcome outcome)
    {
        context.Reply.Integer((long)outcome);
        return false;
    }

    private static void Answer(in WriteContext context, in ItemReply item, in ItemOptions options, scoped ReadOnlySpan<byte> value)
    {
        item.Write(context.Reply, options.Has(ItemOption.WithValue));
        if (options.Has(ItemOption.WithValue))
            context.Reply.Bulk(value);
    }

    /// <summary>
    /// Extracts the number from a value. memcached accepts surrounding whitespace, and pads its own results with
    /// spaces.
    /// </summary>
    private static ReadOnlySpan<byte> FirstWord(ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> blanks = " \t\n\v\f\r"u8;
        value = value.TrimStart(blanks);
        return value.IndexOfAny(blanks) is >= 0 and int end ? value[..end] : value;
    }

    private static ReadOnlySpan<byte> Format(ulong number, Span<byte> into)
    {
        number.TryFormat(into, out int length, default, CultureInfo.InvariantCulture);
        return into[..length];
    }
}
