using System.Text;
using Torc.Commands.Dumps;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;

namespace Torc.Commands.Migration;

/// <summary>
/// Keeps keys from expiring while an import replays commands. A replayed command runs later than it did on the source,
/// so a key whose TTL was renewed just in time there would already be gone here. Like a Redis replica, the import
/// therefore waits for the source's DEL. It postpones each expiry time by about 1,100 years, and undoes that when it
/// finishes. A postponed time is recognizable, so undoing it twice does no harm.
/// </summary>
public static class PostponedExpiry
{
    /// <summary>Twice this is still below 2^46, the latest expiry time of a hash field.</summary>
    public const long ShiftMs = 35_000_000_000_000;

    public static bool IsPostponed(long expiryMs) => expiryMs is > ShiftMs and <= 2 * ShiftMs;

    public static long Postpone(long expiryMs) => expiryMs switch
    {
        > 0 and <= ShiftMs => expiryMs + ShiftMs,
        _ when IsPostponed(expiryMs) => throw new InvalidDataException(
            "an expiry time between the years 3079 and 4188 cannot be replayed. Remove it with PERSIST on the source"),
        _ => expiryMs,
    };

    public static long Undo(long expiryMs) => IsPostponed(expiryMs) ? expiryMs - ShiftMs : expiryMs;

    public static SavedValue Postpone(SavedValue value) => Convert(value, Postpone);

    /// <summary>A paged hash is read into memory if any of its fields may be postponed.</summary>
    public static SavedValue Undo(SavedValue value)
    {
        if (value.PagedContent is not { } content || !value.Head.HasFieldExpiries(value.Bytes))
            return Convert(value, Undo);
        if (HashHeader.Read(value.Bytes).LatestMs <= ShiftMs)
            return value with { Head = value.Head with { ExpiryMs = Undo(value.Head.ExpiryMs) } };
        using var whole = new ByteWriter(checked((int)value.Length));
        foreach (ReadOnlyMemory<byte> piece in content.Pieces().Prepend(value.Bytes))
            whole.Write(piece.Span);
        return Convert(new SavedValue(value.Key, value.Head, whole.Written.ToArray()), Undo);
    }

    /// <summary>Postpones the expiry time that a command sets, by replacing that argument.</summary>
    /// <param name="name">The command's name in lowercase.</param>
    /// <param name="command">The name and the arguments.</param>
    /// <param name="nowMs">The time from which a relative TTL counts.</param>
    public static void Postpone(string name, byte[][] command, long nowMs)
    {
        (int at, string unit) = name switch
        {
            "expire" or "hexpire" or "setex" => (2, "EX"),
            "pexpire" or "hpexpire" or "psetex" => (2, "PX"),
            "expireat" or "hexpireat" => (2, "EXAT"),
            "pexpireat" or "hpexpireat" => (2, "PXAT"),
            "set" => FindOption(command, 3),
            "getex" or "increx" or "hgetex" or "hsetex" => FindOption(command, 2, name == "hsetex" ? 2 : 1),
            "msetex" => FindOption(command, 2 + (2 * CountAt(command, 1))),
            _ => (0, ""),
        };
        if (at == 0 || at >= command.Length || !long.TryParse(command[at], out long time) || time > 2 * ShiftMs)
            return;
        long unitMs = unit[0] == 'E' ? 1_000 : 1;
        long expiryMs = (time * unitMs) + (unit is "EX" or "PX" ? nowMs : 0);
        if (time > 0 && Postpone(expiryMs) != expiryMs)
            command[at] = DumpReader.ToDecimalBytes(time + (ShiftMs / unitMs));
    }

    private static (int At, string Unit) FindOption(byte[][] command, int at, int argumentsPerField = 0)
    {
        for (; at < command.Length; at++)
        {
            string option = Encoding.Latin1.GetString(command[at]).ToUpperInvariant();
            if (option is "EX" or "PX" or "EXAT" or "PXAT")
                return (at + 1, option);
            if (option == "FIELDS")
                at += 1 + (argumentsPerField * CountAt(command, at + 1));
            else if (option is "IFEQ" or "IFNE" or "IFDEQ" or "IFDNE")
                at++;
        }
        return (0, "");
    }

    private static int CountAt(byte[][] command, int at) =>
        at < command.Length && int.TryParse(command[at], out int count) ? Math.Clamp(count, 0, command.Length) : 0;

    private static SavedValue Convert(SavedValue value, Func<long, long> convert)
    {
        ValueHead head = value.Head with { ExpiryMs = convert(value.Head.ExpiryMs) };
        if (!head.HasFieldExpiries(value.Bytes))
            return value with { Head = head };
        var fields = new ElementTable(RowKind.Hash, value.Bytes, wallMs: 0);
        try
        {
            for (int index = 0; index < fields.SlotCount; index++)
                fields.SetExpiry(index, convert(fields.ExpiryMs(index)));
            using var packed = new ByteWriter();
            fields.Pack(packed);
            return new SavedValue(value.Key, head, packed.Written.ToArray());
        }
        finally
        {
            fields.Dispose();
        }
    }
}
