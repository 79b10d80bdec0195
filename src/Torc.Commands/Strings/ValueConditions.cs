using System.IO.Hashing;
using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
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

    /// <summary>A large string is read in pieces of this size, so that it is never reassembled.</summary>
    private const int PieceBytes = 16 << 10;

    /// <summary>Hashing is this many times as fast as searching a list, by which steps are measured.</summary>
    private const int HashSpeedFactor = 8;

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
    public static bool TryEvaluate(
        ValueCondition condition, scoped in RowView row, ReadOnlySpan<byte> argument, ByteWriter reply, out bool isMet)
    {
        bool comparesDigest = condition is ValueCondition.EqualDigest or ValueCondition.DifferentDigest;
        isMet = false;
        if (!StringRow.TryGetParts(row, isLive: true, reply, out StringParts value))
            return false;
        if (comparesDigest && argument.Length != DigestLength)
        {
            reply.Error("ERR must be exactly 16 hexadecimal characters"u8);
            return false;
        }
        Span<byte> digest = stackalloc byte[DigestLength];
        if (comparesDigest)
            WriteDigest(row, value, digest);
        bool isEqual = comparesDigest ? argument.Is(digest) : AreEqual(value, argument);
        isMet = isEqual == condition is ValueCondition.Equal or ValueCondition.EqualDigest;
        return true;
    }

    /// <summary>Replies with the digest of an existing value.</summary>
    public static void ReplyDigest(scoped in RowView row, ByteWriter reply)
    {
        if (!StringRow.TryGetParts(row, isLive: true, reply, out StringParts value))
            return;
        Span<byte> digest = stackalloc byte[DigestLength];
        WriteDigest(row, value, digest);
        reply.Bulk(digest);
    }

    private static bool AreEqual(scoped in StringParts value, ReadOnlySpan<byte> other)
    {
        bool isEqual = value.Length == other.Length;
        Span<byte> piece = stackalloc byte[Math.Min(PieceBytes, other.Length)];
        for (int at = 0; isEqual && at < other.Length; at += PieceBytes)
        {
            int count = Math.Min(PieceBytes, other.Length - at);
            value.CopyTo(at, piece[..count]);
            isEqual = piece[..count].SequenceEqual(other.Slice(at, count));
        }
        return isEqual;
    }

    /// <summary>
    /// Writes the 64-bit XXH3 hash in lowercase hexadecimal. Clients compute the same digest themselves.
    /// </summary>
    private static void WriteDigest(scoped in RowView row, scoped in StringParts value, Span<byte> to)
    {
        ulong hash = row.Large is null ? XxHash3.HashToUInt64(value.Slice(0, value.Length)) : HashInSteps(row, value);
        Check.That(hash.TryFormat(to, out int length, "x16", null) && length == DigestLength);
    }

    private static ulong HashInSteps(scoped in RowView row, scoped in StringParts value)
    {
        var progress = CommandProgress.Of(row);
        PartialHash state = progress.Resume<PartialHash>();
        Span<byte> piece = stackalloc byte[Math.Clamp(progress.StepBytes, 1, PieceBytes)];
        while (state.Bytes < value.Length)
        {
            int count = Math.Min(piece.Length, value.Length - state.Bytes);
            value.CopyTo(state.Bytes, piece[..count]);
            state.Hash.Append(piece[..count]);
            state.Bytes += count;
            progress.Advance(count / HashSpeedFactor);
        }
        return state.Hash.GetCurrentHashAsUInt64();
    }

    private sealed class PartialHash
    {
        public XxHash3 Hash { get; } = new();

        public int Bytes { get; set; }
    }
}
