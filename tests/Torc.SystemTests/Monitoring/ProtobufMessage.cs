using System.Buffers.Binary;
using System.Text;

namespace Torc.SystemTests.Monitoring;

/// <summary>A Protocol Buffers message that is parsed without a schema, so fields are accessed by number.</summary>
internal sealed class ProtobufMessage
{
    private readonly List<(int Field, ulong Number, byte[] Bytes)> _fields = [];

    internal ProtobufMessage(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            ulong tag = Varint(ref bytes), kind = tag & 7;
            ulong number = kind switch
            {
                0 or 2 => Varint(ref bytes),
                1 => BinaryPrimitives.ReadUInt64LittleEndian(bytes),
                5 => BinaryPrimitives.ReadUInt32LittleEndian(bytes),
                _ => throw new InvalidDataException($"wire type {kind}"),
            };
            int length = kind switch { 0 => 0, 1 => 8, 2 => (int)number, _ => 4 };
            _fields.Add(((int)(tag >> 3), number, bytes[..length].ToArray()));
            bytes = bytes[length..];
        }
    }

    internal bool Has(int field) => _fields.Exists(found => found.Field == field);

    internal ulong Number(int field) => _fields.Find(found => found.Field == field).Number;

    internal string Text(int field) => Encoding.UTF8.GetString(_fields.Find(found => found.Field == field).Bytes ?? []);

    internal IEnumerable<ProtobufMessage> All(int field) =>
        _fields.Where(found => found.Field == field).Select(static found => new ProtobufMessage(found.Bytes));

    private static ulong Varint(ref ReadOnlySpan<byte> bytes)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = bytes[0];
            bytes = bytes[1..];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return value;
        }
    }
}
