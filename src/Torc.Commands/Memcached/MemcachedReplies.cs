using System.Globalization;
using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>Translates command replies into memcached's protocol.</summary>
internal static class MemcachedReplies
{
    private const int NumberBytesMax = 20;

    /// <summary>
    /// Translates a command's error. An error without a memcached equivalent keeps its text, which begins with a code
    /// from docs/reference/errors.md.
    /// </summary>
    public static void WriteError(ByteWriter to, ReadOnlySpan<byte> error, bool isLogin)
    {
        string text = Encoding.UTF8.GetString(error);
        WriteLine(to, text.Split(' ', 2)[0] switch
        {
            "NOAUTH" => MemcachedErrors.Unauthenticated,
            "WRONGPASS" when isLogin => MemcachedErrors.WrongPassword,
            "OOM" => MemcachedErrors.OutOfMemory,
            "WRONGTYPE" or "NOPERM" => "CLIENT_ERROR " + text,
            _ when text == ItemChanges.NotNumberError => MemcachedErrors.NotNumber,
            _ when ErrorKinds.Of(error) == ErrorKind.ValueTooLarge => MemcachedErrors.TooLarge,
            _ => "SERVER_ERROR " + text,
        });
    }

    public static void WriteStats(ByteWriter to, List<(string Name, string Value)> stats)
    {
        foreach ((string name, string value) in stats)
            WriteLine(to, $"STAT {name} {value}");
        to.Write("END\r\n"u8);
    }

    private static void WriteLine(ByteWriter to, string line)
    {
        Encoding.UTF8.GetBytes(line, to);
        to.Write("\r\n"u8);
    }

    /// <param name="to">The client's output buffer.</param>
    /// <param name="pending">The request that is being answered.</param>
    /// <param name="echo">
    /// The text to echo from the request: its key, or <see cref="MemcachedRequest.ReplyFlags"/> for a meta command.
    /// </param>
    /// <param name="outcome">The command's outcome.</param>
    /// <param name="item">The item's metadata, or empty if the command did not return it.</param>
    /// <param name="value">The item's value, or empty if the command did not return it.</param>
    public static void Write(ByteWriter to, in PendingReply pending, ReadOnlySpan<byte> echo, ItemOutcome outcome, in ItemReply item, ReadOnlySpan<byte> value)
    {
        // MetaGet and the forms after it belong to the meta commands mg, ms, md and ma.
        if (pending.Form >= ReplyForm.MetaGet)
            WriteMeta(to, pending, echo, outcome, item, value);
        else if (pending.IsQuiet || (pending.Form is ReplyForm.Value or ReplyForm.ValueWithCas && outcome != ItemOutcome.Done))
            return;
        else if (pending.Form == ReplyForm.MetaDebug)
            WriteDescription(to, echo, outcome, item);
        else if (outcome != ItemOutcome.Done)
            to.Write(outcome == ItemOutcome.NotStored ? "NOT_STORED\r\n"u8 : outcome == ItemOutcome.Exists ? "EXISTS\r\n"u8 : "NOT_FOUND\r\n"u8);
        else if (pending.Form is ReplyForm.Value or ReplyForm.ValueWithCas)
            WriteValue(to, echo, item, value, pending.Form == ReplyForm.ValueWithCas);
        else if (pending.Form == ReplyForm.Number)
            WriteLine(to, value);
        else
            to.Write(pending.Form == ReplyForm.Stored ? "STORED\r\n"u8 : pending.Form == ReplyForm.Deleted ? "DELETED\r\n"u8 : "TOUCHED\r\n"u8);
    }

    private static void WriteValue(ByteWriter to, ReadOnlySpan<byte> key, in ItemReply item, ReadOnlySpan<byte> value, bool withCas)
    {
        to.Write("VALUE "u8);
        to.Write(key);
        WriteNumber(to, " "u8, item.Flags);
        WriteNumber(to, " "u8, value.Length);
        if (withCas)
            WriteNumber(to, " "u8, item.Cas);
        to.Write("\r\n"u8);
        WriteLine(to, value);
    }

    private static void WriteDescription(ByteWriter to, ReadOnlySpan<byte> key, ItemOutcome outcome, in ItemReply item)
    {
        if (outcome != ItemOutcome.Done)
        {
            to.Write("EN\r\n"u8);
            return;
        }
        to.Write("ME "u8);
        to.Write(key);
        WriteNumber(to, " exp="u8, item.TtlSeconds);
        WriteNumber(to, " la="u8, item.IdleSeconds);
        WriteNumber(to, " cas="u8, item.Cas);
        to.Write((item.State & ItemState.Used) != 0 ? " fetch=yes"u8 : " fetch=no"u8);
        WriteNumber(to, " cls=1 size="u8, item.Bytes);
        to.Write("\r\n"u8);
    }

    /// <summary>
    /// Writes the reply to a meta command. The q (quiet) flag suppresses the usual outcome, which is a miss for
    /// <c>mg</c> and success for the other commands.
    /// </summary>
    private static void WriteMeta(
        ByteWriter to, in PendingReply pending, ReadOnlySpan<byte> returned, ItemOutcome outcome,
        in ItemReply item, ReadOnlySpan<byte> value)
    {
        bool isGet = pending.Form == ReplyForm.MetaGet, isDone = outcome == ItemOutcome.Done;
        bool hasValue = isDone && pending.WantsValue && pending.Form is ReplyForm.MetaGet or ReplyForm.MetaArithmetic;
        if (pending.IsQuiet && (isGet ? !isDone : isDone && !hasValue))
            return;
        if (hasValue)
            WriteNumber(to, "VA "u8, value.Length);
        else
            to.Write(isDone ? "HD"u8 : isGet ? "EN"u8 : outcome == ItemOutcome.NotStored ? "NS"u8 : outcome == ItemOutcome.Exists ? "EX"u8 : "NF"u8);
        for (var flags = new MemcachedWords(returned); !flags.IsEmpty;)
            WriteFlag(to, flags.Next(), item, hasItem: isDone || pending.Form == ReplyForm.MetaStore);
        if (isGet)
        {
            to.Write((item.State & ItemState.Claimed) != 0 ? " Z"u8 : default);
            to.Write((item.State & ItemState.Stale) != 0 ? " X"u8 : default);
            to.Write((item.State & ItemState.Won) != 0 ? " W"u8 : default);
        }
        to.Write("\r\n"u8);
        if (hasValue)
            WriteLine(to, value);
    }

    private static void WriteFlag(ByteWriter to, ReadOnlySpan<byte> flag, in ItemReply item, bool hasItem)
    {
        // The flags k (key), b (Base64 key) and O (opaque token) are echoed. All others report a number.
        bool isNumber = flag[0] is not ((byte)'k' or (byte)'b' or (byte)'O');
        if (isNumber && !hasItem)
            return;
        to.WriteByte((byte)' ');
        if (!isNumber)
            to.Write(flag);
        else if (flag[0] == 'c')
            WriteNumber(to, flag, item.Cas);
        else
            WriteNumber(to, flag, (char)flag[0] switch
            {
                'f' => item.Flags,
                's' => item.Bytes,
                't' => item.TtlSeconds,
                'l' => item.IdleSeconds,
                _ => (item.State & ItemState.Used) != 0 ? 1 : 0
            });
    }

    private static void WriteLine(ByteWriter to, ReadOnlySpan<byte> line)
    {
        to.Write(line);
        to.Write("\r\n"u8);
    }

    private static void WriteNumber<T>(ByteWriter to, ReadOnlySpan<byte> before, T number)
        where T : IUtf8SpanFormattable
    {
        to.Write(before);
        number.TryFormat(to.GetSpan(NumberBytesMax), out int length, default, CultureInfo.InvariantCulture);
        to.Advance(length);
    }
}
