using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Cli.Restore;

/// <summary>The target cluster's limits on the size of a value.</summary>
/// <param name="RecordBytes">The maximum combined size of the key and value in one log record.</param>
/// <param name="ChunkedBytesMax">
/// The maximum size of a value that is split into chunks ("parted-bytes" in the reply).
/// </param>
/// <param name="CommandBytes">The maximum combined size of a command's arguments.</param>
internal sealed record ValueLimits(int RecordBytes, int ChunkedBytesMax, int CommandBytes)
{
    /// <summary>An upper bound on the bytes that a record or command needs in addition to the key and value.</summary>
    private const int HeadBytes = 512;

    /// <summary>
    /// Bounds a command's per-argument overhead as a fraction of its size. A large value is sent as arguments of at
    /// least a kilobyte, each of which adds a few bytes.
    /// </summary>
    private const int OverheadDivisor = 128;

    private const string SegmentSetting = "segment-bytes";

    /// <summary>
    /// Larger collections are sent as trees of pages, because one blob would use too much memory on the receiving node.
    /// </summary>
    private const int FlatBytesMax = 16 << 20;

    /// <summary>Whether the cluster supports paged collections, which have no size limit.</summary>
    internal bool SupportsPaging { get; init; }

    /// <summary>Whether a hash with field TTLs can be indexed (<see cref="HashHeader"/>).</summary>
    internal bool IndexesFieldTtls { get; init; }

    /// <summary>Whether a JSON document can be stored in fragments.</summary>
    internal bool FragmentsJson { get; init; }

    /// <param name="info">The reply to TORC.RESTORE TARGET.</param>
    internal static ValueLimits Of(RespValue info)
    {
        return new(GetInt("record-bytes"), GetInt("parted-bytes"), GetInt("command-bytes"))
        {
            SupportsPaging = GetInt("pages") > 0,
            IndexesFieldTtls = GetInt("level") >= ClusterLevel.IndexedFieldTtls,
            FragmentsJson = GetInt("level") >= ClusterLevel.JsonFragments,
        };

        int GetInt(string name) => (int)(info[name]?.Integer ?? 0);
    }

    /// <summary>
    /// Indexes a large hash with field TTLs, or splits a large JSON document, which lifts their size limits. Other
    /// values stay the same.
    /// </summary>
    internal SavedValue ForImport(SavedValue value)
    {
        if (FragmentsJson && value.Head.Kind == RowKind.Json)
            return RdbValues.WithJsonFragments(value);
        if (!IndexesFieldTtls || value.Head.Kind != RowKind.Hash || value.Bytes.Length < LargeCollections.RowBytesMin
            || !ElementReader.HasUnindexedExpiries(value.Bytes))
            return value;
        using var packed = new ByteWriter(value.Bytes.Length);
        var fields = new ElementTable(RowKind.Hash, value.Bytes, wallMs: 0);
        fields.Pack(packed, isIndexed: true);
        fields.Dispose();
        SavedValue indexed = value with { Bytes = packed.Written.ToArray() };
        return ExceededSetting(indexed) is null ? indexed : value;
    }

    /// <summary>Whether a value is sent with <see cref="PagedUpload"/> instead of <see cref="LoadCommand"/>.</summary>
    internal bool NeedsPagedUpload(SavedValue value) => SupportsPaging && (value.PagedContent is not null
        || (value.Length > Math.Min(FlatBytesMax, ChunkedBytesMax) && ValueTrees.Supports(value.Head.Kind, value.Bytes)));

    /// <summary>
    /// Returns why the cluster would reject the value and what to do about it, or null if the value is acceptable.
    /// </summary>
    internal string? WhyRefused(SavedValue value) => ExceededSetting(value) switch
    {
        _ when value.PagedContent is not null => SupportsPaging ? null
            : "a collection of this size has to be paged. Restore into a cluster of level 9 or later whose nodes keep "
                + "their data on disk",
        null => value.Head.IsValidValue(value.Bytes) ? null : "its value in the backup is malformed",
        SegmentSetting => $"it is too long for the cluster's {SegmentSetting}. Restore into a cluster whose segments "
            + "are as large as those of the backup",
        string setting => $"it is too long for the node's {setting}. Raise that limit",
    };

    /// <summary>The name of the setting that is too small for a value, if any.</summary>
    internal string? ExceededSetting(SavedValue value)
    {
        if (NeedsPagedUpload(value))
            return null;
        long bytes = value.Key.Length + value.Bytes.LongLength + HeadBytes;
        if (bytes - HeadBytes > RecordBytes
            && !(value.Head.MayBeChunked(value.Bytes) && value.Bytes.Length <= ChunkedBytesMax))
            return SegmentSetting;
        if (value.Head.Kind == RowKind.Json && value.Bytes.Length > JsonLimits.UnfragmentedBytesMax)
            return "cluster-level-max";
        return bytes + (bytes / OverheadDivisor) > CommandBytes ? "client-query-buffer-limit" : null;
    }
}
