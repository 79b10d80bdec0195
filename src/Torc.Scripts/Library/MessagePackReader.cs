using System.Runtime.CompilerServices;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Decodes a sequence of MessagePack values into Lua values. The hexadecimal numbers are the type bytes of the
/// MessagePack specification.
/// </summary>
internal ref struct MessagePackReader(ReadOnlySpan<byte> text, int offset, Heap heap)
{
    private readonly ReadOnlySpan<byte> _text = text;

    public int Offset { get; private set; } = offset;

    public readonly bool IsAtEnd => Offset >= _text.Length;

    public LuaValue Read()
    {
        byte typeByte = Take(1)[0];
        switch (typeByte)
        {
            case < 0x80:
                return typeByte;
            case < 0x90:
                return ReadMap(typeByte & 15);
            case < 0xA0:
                return ReadArray(typeByte & 15);
            case < 0xC0:
                return heap.NewString(Take(typeByte & 31));
            case 0xC0:
                return default;
            case 0xC2 or 0xC3:
                return typeByte == 0xC3;
            case 0xCA:
                return BitConverter.UInt32BitsToSingle((uint)ReadInteger(4));
            case 0xCB:
                return BitConverter.UInt64BitsToDouble((ulong)ReadInteger(8));
            case >= 0xCC and <= 0xCF:
                return ReadInteger(1 << (typeByte - 0xCC)); // as in Redis, uint64 is read as signed
            case >= 0xD0 and <= 0xD3:
                int length = 1 << (typeByte - 0xD0), unused = 64 - length * 8;
                return ReadInteger(length) << unused >> unused;
            case >= 0xD9 and <= 0xDB:
                return heap.NewString(Take(ReadInteger(1 << (typeByte - 0xD9))));
            case 0xDC or 0xDD:
                return ReadArray(ReadInteger(typeByte == 0xDC ? 2 : 4));
            case 0xDE or 0xDF:
                return ReadMap(ReadInteger(typeByte == 0xDE ? 2 : 4));
            case >= 0xE0:
                return (sbyte)typeByte;
            default:
                throw new LuaError("Bad data format in input.");
        }
    }

    private LuaTable ReadArray(long count)
    {
        CheckDepth();
        var table = new LuaTable(heap);
        for (int index = 1; index <= count; index++)
            table[index] = Read();
        return table;
    }

    private LuaTable ReadMap(long count)
    {
        CheckDepth();
        var table = new LuaTable(heap);
        for (long pair = 0; pair < count; pair++)
        {
            LuaValue key = Read();
            table.Set(key, Read());
        }
        return table;
    }

    private static void CheckDepth()
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw new LuaError("Bad data format in input.");
    }

    private long ReadInteger(int length)
    {
        ulong value = 0;
        foreach (byte next in Take(length))
            value = value << 8 | next;
        return (long)value;
    }

    private ReadOnlySpan<byte> Take(long length)
    {
        if (length > _text.Length - Offset)
            throw new LuaError("Missing bytes in input.");
        ReadOnlySpan<byte> taken = _text.Slice(Offset, (int)length);
        Offset += (int)length;
        return taken;
    }
}
