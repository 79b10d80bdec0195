using System.Buffers.Binary;
using System.Text;

namespace Torc.Sql.Wire;

/// <summary>Reads the fields of a PostgreSQL client message or of a binary value. Integers are big-endian.</summary>
/// <param name="code">The SQLSTATE to report if the input is too short or too long.</param>
internal ref struct MessageReader(ReadOnlySpan<byte> bytes, string code = SqlState.ProtocolViolation)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public byte Byte() => Take(1)[0];

    public short Int16() => BinaryPrimitives.ReadInt16BigEndian(Take(2));

    public int UInt16() => (ushort)Int16();

    public int Int32() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

    public long Int64() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

    /// <summary>Reads a NUL-terminated string and skips the terminator.</summary>
    public ReadOnlySpan<byte> NulTerminatedString()
    {
        ReadOnlySpan<byte> text = Take(_rest.IndexOf((byte)0));
        Take(1);
        return text;
    }

    /// <summary>Reads a name and, like PostgreSQL, truncates it to 63 bytes.</summary>
    public string Name()
    {
        ReadOnlySpan<byte> name = NulTerminatedString();
        return Encoding.UTF8.GetString(name[..Math.Min(name.Length, 63)]);
    }

    public ReadOnlySpan<byte> Take(int count)
    {
        if (count < 0 || count > _rest.Length)
            throw Malformed();
        ReadOnlySpan<byte> taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    public ReadOnlySpan<byte> Rest() => Take(_rest.Length);

    public readonly void ExpectEnd()
    {
        if (!_rest.IsEmpty)
            throw Malformed();
    }

    public readonly SqlException Malformed() => new(code, code == SqlState.BadBinary ? "incorrect binary data format" : "invalid message format");
}
