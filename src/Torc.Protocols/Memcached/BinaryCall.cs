using System.Buffers.Binary;
using Torc.Base;

namespace Torc.Protocols.Memcached;

public enum BinaryStatus : ushort
{
    Success = 0x00,
    NotFound = 0x01,
    Exists = 0x02,
    TooLarge = 0x03,
    InvalidArguments = 0x04,
    NotStored = 0x05,
    NotNumber = 0x06,
    AuthenticationFailed = 0x20,
    UnknownCommand = 0x81,
    OutOfMemory = 0x82,
    TemporaryFailure = 0x86,
}

/// <summary>
/// The fields of a binary request that its response repeats. A response has the layout that
/// <see cref="BinaryRequestReader"/> shows, with the magic byte 0x81 and a status in the reserved field.
/// </summary>
/// <param name="Opcode">The request's opcode, which may not be a known one.</param>
/// <param name="Opaque">A value chosen by the client, which the response echoes.</param>
public readonly record struct BinaryCall(BinaryOpcode Opcode, uint Opaque)
{
    private const byte ResponseMagic = 0x81;

    /// <summary>The opcode, or its ordinary counterpart if it is a quiet one.</summary>
    public BinaryOpcode Command => Opcode switch
    {
        >= BinaryOpcode.SetQuiet and <= BinaryOpcode.FlushQuiet => Opcode - (BinaryOpcode.SetQuiet - BinaryOpcode.Set),
        BinaryOpcode.GetQuiet => BinaryOpcode.Get,
        BinaryOpcode.GetKeyQuiet => BinaryOpcode.GetKey,
        BinaryOpcode.AppendQuiet => BinaryOpcode.Append,
        BinaryOpcode.PrependQuiet => BinaryOpcode.Prepend,
        BinaryOpcode.GetAndTouchQuiet => BinaryOpcode.GetAndTouch,
        BinaryOpcode.GetKeyAndTouchQuiet => BinaryOpcode.GetKeyAndTouch,
        _ => Opcode,
    };

    public bool IsQuiet => Command != Opcode;

    public bool ReturnsKey => Command is BinaryOpcode.GetKey or BinaryOpcode.GetKeyAndTouch;

    public void Respond(
        ByteWriter to, BinaryStatus status = BinaryStatus.Success, ReadOnlySpan<byte> key = default,
        ReadOnlySpan<byte> value = default, ulong cas = 0, uint? flags = null)
    {
        int extrasBytes = flags is null ? 0 : sizeof(uint);
        to.Write([ResponseMagic, (byte)Opcode]);
        to.WriteUInt16(BinaryPrimitives.ReverseEndianness((ushort)key.Length));
        to.Write([(byte)extrasBytes, 0]);
        to.WriteUInt16(BinaryPrimitives.ReverseEndianness((ushort)status));
        to.WriteUInt32(BinaryPrimitives.ReverseEndianness((uint)(extrasBytes + key.Length + value.Length)));
        to.WriteUInt32(BinaryPrimitives.ReverseEndianness(Opaque));
        to.WriteUInt64(BinaryPrimitives.ReverseEndianness(cas));
        if (flags is { } extras)
            to.WriteUInt32(BinaryPrimitives.ReverseEndianness(extras));
        to.Write(key);
        to.Write(value);
    }

    /// <summary>Writes an error response. The default message is the one that memcached has for the status.</summary>
    public void Fail(ByteWriter to, BinaryStatus status, ReadOnlySpan<byte> message = default) =>
        Respond(to, status, value: message.IsEmpty ? MessageOf(status) : message);

    private static ReadOnlySpan<byte> MessageOf(BinaryStatus status) => status switch
    {
        BinaryStatus.NotFound => "Not found"u8,
        BinaryStatus.Exists => "Data exists for key."u8,
        BinaryStatus.TooLarge => "Too large."u8,
        BinaryStatus.InvalidArguments => "Invalid arguments"u8,
        BinaryStatus.NotStored => "Not stored."u8,
        BinaryStatus.NotNumber => "Non-numeric server-side value for incr or decr"u8,
        BinaryStatus.AuthenticationFailed => "Auth failure."u8,
        BinaryStatus.UnknownCommand => "Unknown command"u8,
        _ => [],
    };
}
