namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// A row without its value, which merges as <see cref="Torc.Core.Rows.RowMerge"/> does. The default is the absent row.
/// <code>
///  version  | time in ms, 48 bits | node, 8 bits | renewals, 8 bits |
/// </code>
/// </summary>
/// <param name="Base">The version of the value or the delete.</param>
/// <param name="IsDelete">Whether the row is a tombstone.</param>
/// <param name="Expiry">The version of the write that set or removed the TTL, or 0.</param>
/// <param name="DeadlineMs">The time at which the row expires, or 0.</param>
internal readonly record struct ModelRow(ulong Base, bool IsDelete, ulong Expiry = 0, long DeadlineMs = 0)
{
    public ulong Max => Math.Max(Base, Expiry);

    public bool IsAbsent => Base == 0;

    public bool IsLive => !IsAbsent && !IsDelete;

    public static long MsOf(ulong version) => (long)(version >> 16);

    public static ulong VersionAt(long ms, int node) => ((ulong)ms << 16) | ((ulong)node << 8);

    public static ModelRow Tombstone(ulong version) => new(version, IsDelete: true);

    /// <summary>
    /// EXPIRE, or PERSIST if the deadline is 0. The value moves just above the tombstone of its expiry.
    /// </summary>
    public ModelRow Renewed(ulong version, long deadlineMs) => new(Base + 1, IsDelete: false, version, deadlineMs);

    public ModelRow Expired() => Expiry > Base ? this with { IsDelete = true } : Tombstone(Base);

    public ModelRow Merge(ModelRow other)
    {
        ModelRow greater = Base > other.Base || (Base == other.Base && IsDelete) ? this : other;
        ModelRow expiry = Expiry >= other.Expiry ? this : other;
        bool isKept = greater.IsDelete ? expiry.Expiry > greater.Base : expiry.Expiry >= greater.Base;
        return isKept
            ? greater with { Expiry = expiry.Expiry, DeadlineMs = expiry.DeadlineMs }
            : new ModelRow(greater.Base, greater.IsDelete);
    }

    /// <summary>Whether a write took effect in this row, so that the replica acknowledges it.</summary>
    public bool Contains(ModelRow write) => write.Base == write.Max ? this == write : IsLive && Expiry == write.Expiry;

    /// <summary>Whether this row has the other's value with at least its TTL, or a newer value or delete.</summary>
    public bool IsAtLeast(ModelRow other) => Base > other.Base || (Base == other.Base && Max >= other.Max);

    public override string ToString() => IsAbsent
        ? "-"
        : $"{Base:x}{(IsDelete ? " deleted" : "")}{(Expiry > 0 ? $" ttl {Expiry:x}/{DeadlineMs:x}" : "")}";
}
