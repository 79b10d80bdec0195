using System.Numerics;
using Torc.Core.Rows;

namespace Torc.Core.Repair;

/// <summary>
/// Computes a row's contribution to a Merkle tree. The hash depends on the row's versions and not on its values, so it
/// is equal on replicas that have the same versions. A row that is missing, or deleted by a FLUSHDB, contributes 0.
/// </summary>
public static class RowHash
{
    /// <param name="keyHash">The key's 64-bit hash, which keeps equal versions of two keys from canceling out.</param>
    /// <param name="row">The row, with the watermark's implied delete already merged in.</param>
    /// <param name="watermark">The flush watermark. All data of this version or older is deleted.</param>
    public static ulong Of(ulong keyHash, in RowView row, Version watermark)
    {
        if (row.MaxVersion <= watermark)
            return 0;
        // The greatest version fully identifies a plain string. Hashing it takes a quarter of the time of a digest,
        // which matters because every SET runs this code.
        return row.IsPlainString
            ? StableHash.Combine(keyHash ^ BitOperations.RotateLeft(row.MaxVersion.ActorValue, 32), row.MaxVersion.Stamp)
            : StableHash.Combine(StableHash.Combine(~keyHash, row.MaxVersion.Stamp), row.Digest);
    }
}
