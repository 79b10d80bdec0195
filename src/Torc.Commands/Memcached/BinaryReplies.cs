using System.Buffers.Binary;
using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>Translates command replies into responses of memcached's binary protocol.</summary>
internal static class BinaryReplies
{
    /// <summary>Translates the first reply, and returns the remaining ones.</summary>
    public static ReadOnlySpan<byte> Translate(
        ByteWriter to, ReadOnlySpan<byte> replies, BinaryCall call, ReplyForm form, scoped ReadOnlySpan<byte> key)
    {
        if (replies[0] is not ((byte)'+' or (byte)'-'))
        {
            var reader = new ReplyReader(replies);
            ItemOutcome outcome = ItemReply.Read(ref reader, out ItemReply item, out ReadOnlySpan<byte> value);
            if (outcome != ItemOutcome.Done)
                WriteFailure(to, call, form, outcome, key);
            else if (form is ReplyForm.ValueWithCas or ReplyForm.Touched)
                call.Respond(to, BinaryStatus.Success, key, value, item.Cas, item.Flags);
            else if (!call.IsQuiet && form == ReplyForm.Number)
                WriteNumber(to, call, value, item.Cas);
            else if (!call.IsQuiet)
                call.Respond(to, cas: item.Cas);
            return reader.Rest;
        }
        if (ReplyReader.IsError(replies))
            WriteError(to, call, ReplyReader.ErrorText(replies));
        else if (!call.IsQuiet)
            call.Respond(to, value: form == ReplyForm.Login ? "Authenticated"u8 : []);
        return replies[(replies.IndexOf((byte)'\n') + 1)..];
    }

    /// <summary>Writes one response for each statistic, and an empty one to end the list.</summary>
    public static void WriteStats(ByteWriter to, BinaryCall call, List<(string Name, string Value)> stats)
    {
        foreach ((string name, string value) in stats)
            call.Respond(to, key: Encoding.UTF8.GetBytes(name), value: Encoding.UTF8.GetBytes(value));
        call.Respond(to);
    }

    private static void WriteNumber(ByteWriter to, BinaryCall call, ReadOnlySpan<byte> digits, ulong cas)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        Check.That(MemcachedWords.TryParseUInt64(digits, out ulong number));
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        call.Respond(to, value: bytes, cas: cas);
    }

    private static void WriteFailure(
        ByteWriter to, BinaryCall call, ReplyForm form, ItemOutcome outcome, ReadOnlySpan<byte> key)
    {
        if (call.IsQuiet && form == ReplyForm.ValueWithCas)
            return;
        BinaryStatus status = (outcome, call.Command) switch
        {
            (ItemOutcome.Exists, _) or (ItemOutcome.NotStored, BinaryOpcode.Add) => BinaryStatus.Exists,
            (ItemOutcome.NotStored, BinaryOpcode.Append or BinaryOpcode.Prepend) => BinaryStatus.NotStored,
            _ => BinaryStatus.NotFound,
        };
        if (call.ReturnsKey)
            call.Respond(to, status, key);
        else
            call.Fail(to, status);
    }

    private static void WriteError(ByteWriter to, BinaryCall call, ReadOnlySpan<byte> error)
    {
        string text = Encoding.UTF8.GetString(error);
        BinaryStatus status = text.Split(' ', 2)[0] switch
        {
            "NOAUTH" or "WRONGPASS" or "NOPERM" => BinaryStatus.AuthenticationFailed,
            "OOM" => BinaryStatus.OutOfMemory,
            "WRONGTYPE" => BinaryStatus.InvalidArguments,
            _ when text == ItemChanges.NotNumberError => BinaryStatus.NotNumber,
            _ when ErrorKinds.Of(error) == ErrorKind.ValueTooLarge => BinaryStatus.TooLarge,
            _ => BinaryStatus.TemporaryFailure,
        };
        call.Fail(to, status, status == BinaryStatus.NotNumber ? [] : error);
    }
}
