// The metadata files of a backup destination (docs/internals/formats/backup.md). Member names are part of the JSON
// format, and must not change. Times are Unix milliseconds by the clock of the node that wrote them.
//
// A turn is one batch of requests on a shard. Causal time is a Lamport clock that the nodes share, so that their logs
// can be cut (ended) consistently. A node's continuous archive consists of bases (full snapshots) and increments (the
// log data written since). A hint is a write that a node stores for a replica that is down.

using System.Text.Json.Serialization;
using Torc.Platform.Settings;

namespace Torc.Services.Backups.Repository;

/// <summary>
/// A piece: a range of a log segment that is stored as one file, exactly as it is on the node's disk.
/// </summary>
/// <param name="Name">
/// The file name: the time of the upload's snapshot or increment, a hyphen, and the SHA-256 of the bytes.
/// </param>
/// <param name="Offset">The offset in the segment.</param>
internal sealed record SegmentPiece(string Name, int Offset, int Bytes)
{
    internal int End => Offset + Bytes;

    internal bool Matches(ReadOnlySpan<byte> content) =>
        content.Length == Bytes && Name.EndsWith(ChecksummedJson.Checksum(content), StringComparison.Ordinal);
}

/// <param name="Name">The file name on the node's disk, which includes the key ID and salt if it is encrypted.</param>
/// <param name="Bytes">The valid length. The last piece may extend beyond it.</param>
/// <param name="Pieces">The pieces in order of offset. They may overlap.</param>
internal sealed record StoredSegment(string Name, long Sequence, int Bytes, IReadOnlyList<SegmentPiece> Pieces);

/// <summary>One shard's log up to the end of a turn.</summary>
/// <param name="EndOffset">The log offset at which the snapshot ends.</param>
/// <param name="Whole">The partitions for which the node had an in-sync replica.</param>
internal sealed record ShardSnapshot(int Index, long EndOffset, IReadOnlyList<int> Whole, IReadOnlyList<StoredSegment> Segments)
{
    /// <summary>
    /// Every hint that this log has dropped had reached its target before this time, by the clock of any node. A log
    /// that was cut earlier may lack such a write. Null if the node's version did not record hint deliveries.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? HintsSettledMs { get; init; }

    /// <summary>Returns a copy for a damaged log, whose replicas and hints cannot be relied on.</summary>
    internal ShardSnapshot AsDamaged() => this with { Whole = [], HintsSettledMs = long.MaxValue };
}

/// <summary>A snapshot of one node: its part of a backup, or a base of its archive.</summary>
/// <param name="Folder">The name of the node's folder in the destination.</param>
/// <param name="Map">The encoded cluster map that the node was using.</param>
internal sealed record NodeSnapshot(string Folder, ushort Id, long TakenMs, int SegmentBytes, byte[] Map, IReadOnlyList<ShardSnapshot> Shards)
{
    /// <summary>The logs have exactly the turns before this causal time. Null if that is not known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? CutMs { get; init; }

    internal IEnumerable<StoredSegment> Segments => Shards.SelectMany(static shard => shard.Segments);
}

/// <summary>The data that one shard appended during an <see cref="ArchiveRange"/>.</summary>
/// <param name="Marks">The index from time to log offset, encoded by <see cref="TimeMarks"/>.</param>
/// <param name="Log">
/// The log from <paramref name="FromOffset"/> on. It lists a partition as in sync only if it was in sync at both ends
/// of the range.
/// </param>
internal sealed record ShardArchiveRange(long FromOffset, byte[] Marks, ShardSnapshot Log);

internal sealed record ArchivedMap(long AtMs, byte[] Map);

/// <summary>
/// An increment of a node's archive, which covers the time after <paramref name="FromMs"/>, up to and including
/// <paramref name="ToMs"/>.
/// </summary>
internal sealed record ArchiveRange(
    long FromMs, long ToMs, IReadOnlyList<ArchivedMap> Maps, IReadOnlyList<ShardArchiveRange> Shards)
{
    /// <summary>The marks are in the causal time that all nodes share, and not just by the node's own clock.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCausal { get; init; }
}

/// <summary>A request for a backup that has not finished yet.</summary>
/// <param name="AskedMs">When the backup was requested.</param>
internal sealed record BackupRequest(string Id, long AskedMs, bool IsScheduled)
{
    /// <summary>The causal time at which all nodes cut their logs. Null until they are ready.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? CutMs { get; init; }
}

/// <summary>The progress or result of one node's part of a backup.</summary>
/// <param name="Bytes">The total size of the node's segments.</param>
/// <param name="SentBytes">The bytes that had to be uploaded, because the destination did not have them yet.</param>
/// <param name="Problem">
/// Why the backup has no data from the node, or empty if its snapshot was uploaded and verified.
/// </param>
internal sealed record NodeOutcome(string Folder, ushort Id, string Address, long Bytes, long SentBytes, string Problem)
{
    /// <summary>
    /// Describes a segment that was corrupt on the node's own disk, or is empty. None of that shard's replicas counts
    /// as in sync.
    /// </summary>
    public string Damage { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Whether this is a progress report instead of the final outcome. It is never set in a manifest.
    /// </summary>
    public bool IsUnderWay { get; init; }

    /// <summary>In a progress report, the number of bytes completed so far.</summary>
    public long DoneBytes { get; init; }

    /// <summary>In a progress report, the time of the report, which serves as a heartbeat.</summary>
    public long ToldMs { get; init; }

    /// <summary>In a progress report, the earliest causal time at which the node can cut its logs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? EarliestCutMs { get; init; }

    internal static NodeOutcome Of(Torc.Core.Maps.NodeInfo node, string problem) =>
        new(BackupFolder.NameOf(node), node.Id, new HostAndPort(node.Host, node.RespPort).ToString(), 0, 0, problem);
}

/// <summary>The record of a finished backup, whether complete or not.</summary>
/// <param name="Nodes">The outcomes of all members, including those that contributed no data.</param>
/// <param name="Uncovered">Partitions that may lack acknowledged writes.</param>
internal sealed record Manifest(string Id, long AskedMs, long EndedMs, bool IsScheduled, IReadOnlyList<NodeOutcome> Nodes, IReadOnlyList<int> Uncovered)
{
    /// <summary>The nodes tried to cut their logs at one causal time, but too few of them did.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MissedCut { get; init; }

    internal bool IsComplete => Uncovered.Count == 0;

    /// <summary>Explains why the backup is incomplete.</summary>
    internal string IncompleteReason => string.Join("; ", Nodes.Where(static node => (node.Problem + node.Damage).Length > 0)
        .Select(static node => $"node {node.Id}: {node.Problem}{node.Damage}").DefaultIfEmpty(
            "their replicas were catching up or moving"));
}

/// <summary>The result of reading back and verifying an entire backup.</summary>
internal sealed record Verification(string Id, long BegunMs, long Bytes, IReadOnlyList<string> Problems);

/// <summary>The backup configuration that the operator has set.</summary>
/// <param name="EveryMs">The interval between scheduled backups, or 0 for no schedule.</param>
/// <param name="KeepMs">How long backups and archived points in time are retained, or 0 to keep them forever.</param>
/// <param name="Archives">Whether the logs are archived continuously.</param>
internal sealed record BackupPolicy(long EveryMs, long KeepMs, bool Archives)
{
    internal static BackupPolicy None { get; } = new(0, 0, false);
}
