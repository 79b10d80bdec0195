namespace Torc.Core.Repair;

/// <summary>
/// Helpers for half-open ranges [from, end) of the 64-bit hash space. An end of 0 means that the range extends through
/// the greatest hash.
/// </summary>
public static class HashRange
{
    public static bool Contains(ulong from, ulong end, ulong hash) => hash >= from && (end == 0 || hash < end);

    /// <summary>Returns the lower of two range ends, treating 0 as the end of the hash space.</summary>
    public static ulong NearerEnd(ulong left, ulong right) => left == 0 ? right : right == 0 ? left : Math.Min(left, right);

    /// <summary>Whether the range contains at least one hash, so that a scan of it makes progress.</summary>
    public static bool IsNonEmpty(ulong from, ulong end) => end == 0 || end > from;
}
