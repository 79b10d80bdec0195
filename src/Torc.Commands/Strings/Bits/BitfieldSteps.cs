using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings.Bits;

/// <summary>The operations that BITFIELD can apply to an integer in a string.</summary>
internal enum BitfieldAction
{
    Get,
    Set,
    Increment,
}

/// <summary>How BITFIELD handles a result that does not fit in its field.</summary>
internal enum BitfieldOverflow
{
    Wrap,
    Saturate,
    Fail,
}

/// <param name="Action">The subcommand: GET, SET or INCRBY.</param>
/// <param name="Offset">The offset of the field's first bit.</param>
/// <param name="Width">The field's width in bits.</param>
/// <param name="IsSigned">Whether the field is a two's complement integer.</param>
/// <param name="Operand">The new value for SET, or the increment for INCRBY.</param>
/// <param name="Overflow">The overflow behavior.</param>
internal readonly record struct BitfieldStep(BitfieldAction Action, long Offset, int Width, bool IsSigned, long Operand, BitfieldOverflow Overflow)
{
    /// <summary>Converts the field's raw bits to a number, extending the sign if it is signed.</summary>
    public long Decode(ulong bits) => IsSigned ? (long)(bits << (64 - Width)) >> (64 - Width) : (long)bits;

    /// <summary>Computes the field's new value. Returns false if it overflows under OVERFLOW FAIL.</summary>
    public bool TryNext(long old, out long next)
    {
        Int128 max = (Int128.One << (IsSigned ? Width - 1 : Width)) - 1, min = IsSigned ? -max - 1 : 0;
        // For an unsigned field, a negative value is reinterpreted as a large unsigned number.
        Int128 wanted = Action == BitfieldAction.Increment ? (Int128)old + Operand : IsSigned ? Operand : (Int128)(ulong)Operand;
        bool fits = wanted >= min && wanted <= max;
        next = fits || Overflow != BitfieldOverflow.Saturate
            ? Decode((ulong)(UInt128)(wanted & ((Int128.One << Width) - 1)))
            : (long)(wanted > max ? max : min);
        return fits || Overflow != BitfieldOverflow.Fail;
    }
}

/// <summary>Enumerates the subcommands in the arguments of BITFIELD.</summary>
internal ref struct BitfieldSteps(CommandBuffer arguments, int commandAt = 0)
{
    private int _next = commandAt + 2;
    private BitfieldOverflow _overflow;

    public BitfieldStep Current { get; private set; }

    /// <summary>The parse error that ended the enumeration, or an empty span.</summary>
    public ReadOnlySpan<byte> Error { get; private set; }

    public readonly BitfieldSteps GetEnumerator() => this;

    public bool MoveNext()
    {
        while (Error.IsEmpty && _next + 1 < arguments.Count && arguments[_next].Is("OVERFLOW"u8))
            ParseOverflow();
        if (!Error.IsEmpty || _next >= arguments.Count)
            return false;
        ReadOnlySpan<byte> word = arguments[_next];
        BitfieldAction action = word.Is("SET"u8) ? BitfieldAction.Set : word.Is("INCRBY"u8) ? BitfieldAction.Increment : BitfieldAction.Get;
        int length = action == BitfieldAction.Get ? 3 : 4;
        long operand = 0;
        if ((action == BitfieldAction.Get && !word.Is("GET"u8)) || _next + length > arguments.Count)
            Error = CommandErrors.Syntax;
        else if (!TryType(arguments[_next + 1], out bool isSigned, out int width))
            Error = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."u8;
        else if (!BitArguments.TryOffset(arguments[_next + 2], width, out long offset))
            Error = BitArguments.OffsetError;
        else if (action != BitfieldAction.Get && !ArgumentText.TryInteger(arguments[_next + 3], out operand))
            Error = CommandErrors.NotInteger;
        else
            Current = new BitfieldStep(action, offset, width, isSigned, operand, _overflow);
        _next += length;
        return Error.IsEmpty;
    }

    private void ParseOverflow()
    {
        ReadOnlySpan<byte> word = arguments[_next + 1];
        _overflow = word.Is("SAT"u8) ? BitfieldOverflow.Saturate : word.Is("FAIL"u8) ? BitfieldOverflow.Fail : BitfieldOverflow.Wrap;
        if (_overflow == BitfieldOverflow.Wrap && !word.Is("WRAP"u8))
            Error = "ERR Invalid OVERFLOW type specified"u8;
        _next += 2;
    }

    private static bool TryType(ReadOnlySpan<byte> text, out bool isSigned, out int width)
    {
        isSigned = text.Length > 0 && text[0] == 'i';
        bool isKnown = isSigned || (text.Length > 0 && text[0] == 'u');
        bool isValid = isKnown & ArgumentText.TryInteger(isKnown ? text[1..] : text, out long bits) && bits >= 1 && bits <= (isSigned ? 64 : 63);
        width = isValid ? (int)bits : 0;
        return isValid;
    }
}
