using System.Buffers.Binary;
using System.Globalization;

namespace Torc.Base;

/// <summary>A 128-bit number for record versions and hashes.</summary>
/// <remarks>
/// Use this instead of <see cref="UInt128"/> on the path of a request. The ReadyToRun compiler skips every method that
/// passes a <see cref="UInt128"/>, or even an object with such a field, so a new node would run it unoptimized.
/// </remarks>
public readonly record struct Unsigned128(ulong High, ulong Low) : IComparable<Unsigned128>
{
    public static Unsigned128 One => new(0, 1);

    public static Unsigned128 ReadLittleEndian(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(ulong)..]),
        BinaryPrimitives.ReadUInt64LittleEndian(bytes));

    public void WriteLittleEndian(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Low);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(ulong)..], High);
    }

    public static implicit operator Unsigned128(ulong value) => new(0, value);

    public static implicit operator Unsigned128(UInt128 value) => new((ulong)(value >> 64), (ulong)value);

    public static explicit operator UInt128(Unsigned128 value) => new(value.High, value.Low);

    public static Unsigned128 operator +(Unsigned128 left, ulong right) =>
        new(left.Low + right < right ? left.High + 1 : left.High, left.Low + right);

    public static bool operator <(Unsigned128 left, Unsigned128 right) =>
        left.High < right.High || (left.High == right.High && left.Low < right.Low);

    public static bool operator >(Unsigned128 left, Unsigned128 right) => right < left;

    public static bool operator <=(Unsigned128 left, Unsigned128 right) => !(right < left);

    public static bool operator >=(Unsigned128 left, Unsigned128 right) => !(left < right);

    public int CompareTo(Unsigned128 other) => this < other ? -1 : other < this ? 1 : 0;

    public override string ToString() => ((UInt128)this).ToString(CultureInfo.InvariantCulture);
}
