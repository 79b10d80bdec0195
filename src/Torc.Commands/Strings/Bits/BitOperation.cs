using System.Numerics;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Strings.Bits;

internal enum BitOperator
{
    Unknown,
    And,
    Or,
    Xor,
    Not,

    /// <summary>Bits that are set in the first source and in no other.</summary>
    Diff,

    /// <summary>Bits that are set in some source, but not in the first.</summary>
    Diff1,

    /// <summary>Bits that are set in the first source and in at least one other.</summary>
    AndOr,

    /// <summary>Bits that are set in exactly one source.</summary>
    One,
}

/// <summary>The arithmetic of BITOP, on whole strings or on the same range of each.</summary>
internal static class BitOperation
{
    public static BitOperator OperatorOf(ReadOnlySpan<byte> word) =>
        word.Is("AND"u8) ? BitOperator.And
        : word.Is("OR"u8) ? BitOperator.Or
        : word.Is("XOR"u8) ? BitOperator.Xor
        : word.Is("NOT"u8) ? BitOperator.Not
        : word.Is("DIFF"u8) ? BitOperator.Diff
        : word.Is("DIFF1"u8) ? BitOperator.Diff1
        : word.Is("ANDOR"u8) ? BitOperator.AndOr
        : word.Is("ONE"u8) ? BitOperator.One
        : BitOperator.Unknown;

    public static bool ComparesFirstWithRest(BitOperator operation) =>
        operation is BitOperator.Diff or BitOperator.Diff1 or BitOperator.AndOr;

    /// <summary>Fills the result, which is as long as the longest source. Shorter ones count as padded with zeros.</summary>
    public static void Combine(
        BitOperator operation, int count, Func<int, ReadOnlySpan<byte>> source, Span<byte> result)
    {
        result.Clear();
        if (operation == BitOperator.One)
        {
            FindUnique(count, source, result);
        }
        else if (ComparesFirstWithRest(operation))
        {
            for (int index = operation == BitOperator.Diff1 ? 0 : 1; index < count; index++)
                Join(BitOperator.Or, result, source(index));
            if (operation == BitOperator.Diff)
                Invert(result);
            Join(operation == BitOperator.Diff1 ? BitOperator.Xor : BitOperator.And, result, source(0));
        }
        else
        {
            source(0).CopyTo(result);
            for (int index = 1; index < count; index++)
                Join(operation, result, source(index));
            if (operation == BitOperator.Not)
                Invert(result);
        }
    }

    private static void FindUnique(int count, Func<int, ReadOnlySpan<byte>> source, Span<byte> result)
    {
        byte[] seen = new byte[result.Length];
        for (int index = 0; index < count; index++)
        {
            ReadOnlySpan<byte> bits = source(index);
            for (int i = 0; i < bits.Length; i++)
            {
                result[i] = (byte)((result[i] & ~bits[i]) | (bits[i] & ~seen[i]));
                seen[i] |= bits[i];
            }
        }
    }

    private static void Invert(Span<byte> result)
    {
        foreach (ref byte current in result)
            current = (byte)~current;
    }

    private static void Join(BitOperator operation, Span<byte> result, ReadOnlySpan<byte> other)
    {
        int at = 0;
        for (; at <= other.Length - Vector<byte>.Count; at += Vector<byte>.Count)
            Apply(operation, new Vector<byte>(result[at..]), new Vector<byte>(other[at..])).CopyTo(result[at..]);
        for (; at < other.Length; at++)
            result[at] = Apply(operation, new Vector<byte>(result[at]), new Vector<byte>(other[at]))[0];
        if (operation == BitOperator.And)
            result[other.Length..].Clear();
    }

    private static Vector<byte> Apply(BitOperator operation, Vector<byte> left, Vector<byte> right) =>
        operation == BitOperator.And ? left & right : operation == BitOperator.Or ? left | right : left ^ right;
}
