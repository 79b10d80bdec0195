using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;

namespace Torc.Server.Cli.Restore;

/// <summary>The target cluster's limits on the size of a value.</summary>
/// <param name="RecordBytes">The maximum combined size of the key and value in one log record.</param>
/// <param name="PartedBytes">The maximum size of a chunked value.</param>
/// <param name="CommandBytes">The maximum combined size of a command's arguments.</param>
internal sealed record ValueLimits(int RecordBytes, int PartedBytes, int CommandBytes)
{
    /// <summary>An upper bound on the bytes that a record or command needs in addition to the key and value.</summary>
    private const int HeadBytes = 512;

    /// <summary>
    /// Bounds a command's per-argument overhead as a fraction of its size. A large value is sent as arguments of at
    /// least a kilobyte, each of which adds a few bytes.
    /// </summary>
    private const int OverheadOneIn = 128;

    private const string SegmentSetting = "segment-bytes";

    /// <summary>
    /// Larger collections are sent as trees of pages, because one blob would use too much memory on the receiving node.
    /// </summary>
    private const int FlatBytesMax = 16 << 20;

    /// <summary>Whether the cluster supports paged collections, which have no size limit.</summary>
    internal bool Pages { get; init; }

    /// <param name="facts">The reply to TORC.RESTORE TARGET.</param>
    internal static ValueLimits Of(RespValue facts)
    {
        return new(Figure("record-bytes"), Figure("parted-bytes"), Figure("command-bytes"))
        {
            Pages = Figure("pages") > 0,
        };

        int Figure(string name) => (int)(facts[name]?.Integer ?? 0);
    }

    /// <summary>Whether a value is sent with <see cref="PagedUpload"/> instead of <see cref="LoadCommand"/>.</summary>
    internal bool IsSentAsTrees(SavedValue value) => Pages && (value.Trees is not null
        || (value.Length > Math.Min(FlatBytesMax, PartedBytes) && ValueTrees.Supports(value.Head.Kind, value.Bytes)));

    /// <summary>
    /// Returns why the cluster would reject the value and what to do about it, or null if the value is acceptable.
    /// </summary>
    internal string? WhyRefused(SavedValue value) => ExceededSetting(value) switch
    {
        _ when value.Trees is not null => Pages ? null
            : "a collection of this size has to be paged. Restore into a cluster of level 9 or later whose nodes keep "
                + "their data on disk",
        null => value.Head.Takes(value.Bytes) ? null : "its value in the backup is malformed",
        SegmentSetting => $"it is too long for the cluster's {SegmentSetting}. Restore into a cluster whose segments "
            + "are as large as those of the backup",
        string setting => $"it is too long for the node's {setting}. Raise that limit",
    };

    /// <summary>The name of the setting that is too small for a value, if any.</summary>
    internal string? ExceededSetting(SavedValue value)
    {
        if (IsSentAsTrees(value))
            return null;
        long bytes = value.Key.Length + value.Bytes.LongLength + HeadBytes;
        if (bytes - HeadBytes > RecordBytes
            && !(value.Head.MayBeInParts(value.Bytes) && value.Bytes.Length <= PartedBytes))
            return SegmentSetting;
        return bytes + (bytes / OverheadOneIn) > CommandBytes ? "client-query-buffer-limit" : null;
    }
}
