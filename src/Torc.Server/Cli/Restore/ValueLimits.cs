using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;

namespace Torc.Server.Cli.Restore;

/// <summary>How long a value may be in the cluster that is restored into.</summary>
/// <param name="RecordBytes">Of key and value in one record.</param>
/// <param name="PartedBytes">Of a value in parts.</param>
/// <param name="CommandBytes">Of all arguments of a command.</param>
internal sealed record ValueLimits(int RecordBytes, int PartedBytes, int CommandBytes)
{
    /// <summary>What a record, or a command, has beside key and value, at most.</summary>
    private const int HeadBytes = 512;

    /// <summary>A piece has a kilobyte or more, and a command counts a few bytes for each.</summary>
    private const int OverheadOneIn = 128;

    private const string SegmentSetting = "segment-bytes";

    /// <summary>A longer collection in one piece would cost the node that receives it too much memory.</summary>
    private const int FlatBytesMax = 16 << 20;

    /// <summary>The cluster can page collections, which then have no size limit.</summary>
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

    /// <summary>Whether a value is for <see cref="PagedUpload"/> instead of <see cref="LoadCommand"/>.</summary>
    internal bool IsSentAsTrees(SavedValue value) => Pages && (value.Trees is not null
        || (value.Length > Math.Min(FlatBytesMax, PartedBytes) && ValueTrees.Supports(value.Head.Kind, value.Bytes)));

    /// <summary>Null: the cluster takes it. Otherwise the reason, and what to do.</summary>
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
