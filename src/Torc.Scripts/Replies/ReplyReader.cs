using System.Buffers.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Values;

namespace Torc.Scripts.Replies;

/// <summary>
/// Converts a command's RESP reply into a Lua value. The reply comes from the server itself, so it is assumed to be
/// complete and well formed.
/// </summary>
internal ref struct ReplyReader(ReadOnlySpan<byte> reply, Heap heap)
{
    private readonly ReadOnlySpan<byte> _reply = reply;
    private int _at;

    public LuaValue Read()
    {
        byte typeByte = _reply[_at++];
        ReadOnlySpan<byte> line = TakeLine();
        switch (typeByte)
        {
            case (byte)'$':
                return Integer(line) is >= 0 and long length ? heap.NewString(Take((int)length)) : false;
            case (byte)':':
                return Integer(line);
            case (byte)'+':
                return Wrap(ReplyNames.Ok, heap.NewString(line));
            case (byte)'-':
                return CommandErrorTable(line, heap);
            case (byte)'*':
                return Integer(line) is >= 0 and long count ? ReadArray((int)count) : false;
            case (byte)'%':
                return Wrap(ReplyNames.Map, ReadPairs((int)Integer(line), isSet: false));
            case (byte)'~':
                return Wrap(ReplyNames.Set, ReadPairs((int)Integer(line), isSet: true));
            case (byte)'#':
                return line[0] == 't';
            case (byte)',':
                Check.That(RespDouble.TryParse(line, out double value));
                return Wrap(ReplyNames.Double, value);
            case (byte)'(':
                return Wrap(ReplyNames.BigNumber, heap.NewString(line));
            case (byte)'=':
                return ReadVerbatim(Take((int)Integer(line)));
            case (byte)'|':
                ReadPairs((int)Integer(line), isSet: false); // attributes are not shown to scripts
                return Read();
            default:
                return default;
        }
    }

    /// <summary>
    /// Creates the table that represents an error. Its <c>err</c> field has the error code and the message.
    /// </summary>
    public static LuaTable CommandErrorTable(ReadOnlySpan<byte> text, Heap heap)
    {
        LuaTable error = ErrorTableOf(text, heap);
        error[ReplyNames.IgnoreErrorStats] = true;
        return error;
    }

    /// <inheritdoc cref="CommandErrorTable"/>
    public static LuaTable ErrorTableOf(ReadOnlySpan<byte> text, Heap heap)
    {
        int codeEnd = text.IndexOf((byte)' ');
        ReadOnlySpan<byte> code = codeEnd < 0 ? "ERR"u8 : text[..codeEnd], message = text[(codeEnd + 1)..].Trim("\r\n"u8);
        return Wrap(heap, ReplyNames.Err, heap.NewString([.. code, (byte)' ', .. message]));
    }

    public static LuaTable Wrap(Heap heap, LuaString name, LuaValue value)
    {
        var table = new LuaTable(heap);
        table[name] = value;
        return table;
    }

    private readonly LuaTable Wrap(LuaString name, LuaValue value) => Wrap(heap, name, value);

    private static long Integer(ReadOnlySpan<byte> line)
    {
        Check.That(Utf8Parser.TryParse(line, out long value, out int used) && used == line.Length);
        return value;
    }

    private LuaTable ReadArray(int count)
    {
        var table = LuaTable.ForItems(heap, count);
        for (int index = 1; index <= count; index++)
            table[index] = Read();
        return table;
    }

    private LuaTable ReadPairs(int count, bool isSet)
    {
        var table = new LuaTable(heap);
        for (int pair = 0; pair < count; pair++)
        {
            LuaValue key = Read();
            table.Set(key, isSet ? true : Read());
        }
        return table;
    }

    private readonly LuaTable ReadVerbatim(ReadOnlySpan<byte> text)
    {
        LuaTable parts = Wrap(ReplyNames.String, heap.NewString(text[4..]));
        parts[ReplyNames.Format] = heap.NewString(text[..3]);
        return Wrap(ReplyNames.Verbatim, parts);
    }

    private ReadOnlySpan<byte> TakeLine()
    {
        ReadOnlySpan<byte> rest = _reply[_at..];
        int end = rest.IndexOf((byte)'\r');
        _at += end + 2;
        return rest[..end];
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        ReadOnlySpan<byte> taken = _reply.Slice(_at, length);
        _at += length + 2;
        return taken;
    }
}
