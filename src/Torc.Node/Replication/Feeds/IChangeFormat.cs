using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Describes the values in change feed entries. The command layer implements it, because the replication engine does
/// not know Redis's data types.
/// </summary>
internal interface IChangeFormat
{
    string TypeNameOf(RowKind kind);

    /// <summary>
    /// Encodes the requested values of a change. It may throw a page fault if part of a value must first be read from
    /// disk, and may omit values larger than about <paramref name="bytesMax"/>.
    /// </summary>
    ChangeValues Describe(in ValueChange change, FeedValues wanted, int bytesMax);
}

/// <summary>A key's value before and after a change. The row of a missing key is absent.</summary>
internal readonly ref struct ValueChange(RowView before, long beforeMs, RowView after, long afterMs)
{
    public RowView Before { get; } = before;

    /// <summary>
    /// The Unix time at which the old value is read: hash fields that have expired by then are left out. With 0, all
    /// fields are included.
    /// </summary>
    public long BeforeMs { get; } = beforeMs;

    public RowView After { get; } = after;

    public long AfterMs { get; } = afterMs;

    /// <summary>The new value is unrelated to the old one, as after RENAME.</summary>
    public bool IsReplacement { get; init; }

    /// <summary>The new value is an edit of a large hash, of which only the removal of expired fields counts.</summary>
    public bool IsExpiry { get; init; }

    /// <summary>The command that ran on the key, and its Unix time. Null for an expiry or a snapshot.</summary>
    public (Request Request, long WallMs)? Command { get; init; }
}

/// <summary>
/// The encoded old value, deleted elements and new value of a <see cref="FeedEntry"/>. A part that is too large is
/// null.
/// </summary>
internal readonly record struct ChangeValues(byte[]? Old, byte[]? Deleted, byte[]? New)
{
    public static ChangeValues Truncated => default;

    public int Bytes => (Old?.Length ?? 0) + (Deleted?.Length ?? 0) + (New?.Length ?? 0);
}
