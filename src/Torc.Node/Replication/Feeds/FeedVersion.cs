using System.Globalization;
using System.Text;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// A position in the history of a key, with which a consumer tells the feed entries that a value includes from those
/// that follow it. Its text has 20 hexadecimal digits, so that it sorts like the number.
/// </summary>
/// <remarks>
/// Only transactions change a covered key, and each commit has a greater timestamp than the row that it has read. The
/// timestamp alone would not do, because the transactions of a group share it, and one of them may read the key
/// between the changes of two others.
/// </remarks>
/// <param name="Stamp">The timestamp of a commit.</param>
/// <param name="Entries">The number of the key's entries in that commit so far, or the maximum for all of them.</param>
internal readonly record struct FeedVersion(ulong Stamp, ushort Entries)
{
    /// <summary>The version of a row as it is now, or null if the key was missing and has not changed.</summary>
    public static FeedVersion? Of(TransactionRow row) =>
        row.FeedCapture is { EntryCount: > 0 } capture ? new FeedVersion(row.Stamp.Stamp, capture.EntryCount)
        : row.Version.IsNone ? null
        : new FeedVersion(row.Version.Stamp, ushort.MaxValue);

    public byte[] ToText() =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Stamp:x16}{Entries:x4}"));
}
