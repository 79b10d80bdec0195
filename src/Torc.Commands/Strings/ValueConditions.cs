using System.IO.Hashing;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>The conditions that SET and DELEX can place on the old value.</summary>
internal enum ValueCondition
{
    None,
    Equal,
    Different,
    EqualDigest,
    DifferentDigest,
}

/// <summary>Compares a value or its digest with an argument, so that clients can do a compare-and-set.</summary>
internal static class ValueConditions
{
    private const int DigestLength = 16;

    /// <summary>Returns the condition that an option names, or None for any other argument.</summary>
    public static ValueCondition Of(ReadOnlySpan<byte> option)
    {
        if (option.Is("IFEQ"u8))
            return ValueCondition.Equal;
        if (option.Is("IFNE"u8))
            return ValueCondition.Different;
        if (option.Is("IFDEQ"u8))
            return ValueCondition.EqualDigest;
        return option.Is("IFDNE"u8) ? ValueCondition.DifferentDigest : ValueCondition.None;
    }

    /// <summary>
    /// Evaluates a condition on an existing value. Writes an error and returns false if a digest argument has the wrong
    /// length.
    /// </summary>
    public static bool TryEvaluate(ValueCondition condition, ReadOnlySpan<byte> value, ReadOnlySpan<byte> argument, ByteWriter reply, out bool isMet)
    {
        bool comparesDigest = condition is ValueCondition.EqualDigest or ValueCondition.DifferentDigest;
        isMet = false;
        if (comparesDigest && argument.Length != DigestLength)
        {
            reply.Error("ERR must be exactly 16 hexadecimal characters"u8);
            return false;
        }
        Span<byte> digest = stackalloc byte[DigestLength];
        if (comparesDigest)
            WriteDigest(value, digest);
        bool isEqual = comparesDigest ? argument.Is(digest) : argument.SequenceEqual(value);
        isMet = isEqual == condition is ValueCondition.Equal or ValueCondition.EqualDigest;
        return true;
    }

    /// <summary>Replies with the digest of a value.</summary>
    public static void ReplyDigest(ReadOnlySpan<byte> value, ByteWriter reply)
    {
        Span<byte> digest = stackalloc byte[DigestLength];
        WriteDigest(value, digest);
        reply.Bulk(digest);
    }

    /// <summary>
    /// Writes the 64-bit XXH3 hash in lowercase hexadecimal. Clients compute the same digest themselves.
    /// </summary>
    private static void WriteDigest(ReadOnlySpan<byte> value, Span<byte> to) =>
        Check.That(XxHash3.HashToUInt64(value).TryFormat(to, out int length, "x16", null) && length == DigestLength);
}
