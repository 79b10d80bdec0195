// What the files of a place say (docs/internals/formats/backup.md). Times are Unix milliseconds by the clock of the node that wrote them.
// The names of the members are the format.

using System.Text.Json.Serialization;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>Bytes of a segment's file, as they are on the node's disk.</summary>
/// <param name="Name">In the node's folder of pieces: a label, a hyphen, and the SHA-256 of the bytes.</param>
/// <param name="Offset">In the segment.</param>
internal sealed record SegmentChunk(string Name, int Offset, int Bytes)
{
    internal int End => Offset + Bytes;

    internal bool Matches(ReadOnlySpan<byte> content) =>
        content.Length == Bytes && Name.EndsWith(ChecksummedJson.Checksum(content), StringComparison.Ordinal);
}

/// <param name="Name">As on the node's disk: that of an encrypted one has its key id and salt.</param>
/// <param name="Bytes">How much of it counts. The last piece may reach further.</param>
/// <param name="Pieces">By offset; they may overlap.</param>
internal sealed record StoredSegment(string Name, long Sequence, int Bytes, IReadOnlyList<SegmentChunk> Pieces);

/// <summary>One shard's log up to the end of a turn.</summary>
/// <param name="EndOffset">A log offset.</param>
/// <param name="Whole">Partitions of which the node was a replica, with a copy that counted.</param>
internal sealed record ShardSnapshot(int Index, long EndOffset, IReadOnlyList<int> Whole, IReadOnlyList<StoredSegment> Segments)
{
    /// <summary>
    /// Every hint that this log has dropped was on its target before this time, by the clock of any node. A log that
    /// was cut earlier may lack such a write. Null: the node's version did not record hint deliveries.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? HintsSettledMs { get; init; }

    /// <summary>A damaged log vouches neither for its replicas nor for its hints.</summary>
    internal ShardSnapshot AsDamaged() => this with { Whole = [], HintsSettledMs = long.MaxValue };
}

/// <summary>A snapshot of one node: its part of a backup, or a base of its archive.</summary>
/// <param name="Folder">The node's, in the cluster's folder of nodes.</param>
/// <param name="Map">The cluster map by which it went.</param>
internal sealed record NodeSnapshot(string Folder, ushort Id, long TakenMs, int SegmentBytes, byte[] Map, IReadOnlyList<ShardSnapshot> Shards)
{
    /// <summary>The logs have exactly the turns before this causal time. Null if that is not known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? CutMs { get; init; }

    internal IEnumerable<StoredSegment> Segments => Shards.SelectMany(static shard => shard.Segments);
}

/// <summary>What one shard appended in a <see cref="ArchiveRange"/>.</summary>
/// <param name="Marks">As <see cref="TimeMarks"/> draws them.</param>
/// <param name="Log">Its segments have the pieces from <paramref name="FromOffset"/> on. Whole is what was so at both ends.</param>
internal sealed record ShardArchiveRange(long FromOffset, byte[] Marks, ShardSnapshot Log);

internal sealed record ArchivedMap(long AtMs, byte[] Map);

/// <summary>A step of a node's archive. It has the moments after <paramref name="FromMs"/>, up to and with <paramref name="ToMs"/>.</summary>
internal sealed record ArchiveRange(
    long FromMs, long ToMs, IReadOnlyList<ArchivedMap> Maps, IReadOnlyList<ShardArchiveRange> Shards)
{
    /// <summary>The marks are in the causal time that all nodes share, and not just by the node's own clock.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCausal { get; init; }
}

/// <summary>A backup is wanted.</summary>
internal sealed record BackupRequest(string Id, long AskedMs, bool IsScheduled)
{
    /// <summary>The causal time at which all nodes cut their logs. Null until they are ready.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? CutMs { get; init; }
}

/// <summary>What became of one node's part of a backup.</summary>
/// <param name="Bytes">Of its segments.</param>
/// <param name="SentBytes">Those that no earlier backup had.</param>
/// <param name="Problem">Why the backup has nothing of the node; empty when it has its part, read back and verified.</param>
internal sealed record NodeOutcome(string Folder, ushort Id, string Address, long Bytes, long SentBytes, string Problem)
{
    /// <summary>A segment was damaged on the node itself; no copy of its shard is whole then. Empty when none was.</summary>
    public string Damage { get; init => field = value ?? ""; } = "";

    /// <summary>This is not the node's last word. It never stands in a manifest.</summary>
    public bool IsUnderWay { get; init; }

    /// <summary>While it is under way: how far it is, and when it said so.</summary>
    public long DoneBytes { get; init; }

    public long ToldMs { get; init; }

    /// <summary>While it is under way: the earliest causal time at which the node can cut its logs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? EarliestCutMs { get; init; }

    internal static NodeOutcome Of(Torc.Core.Maps.NodeInfo node, string problem) =>
        new(BackupFolder.NameOf(node), node.Id, new HostAndPort(node.Host, node.RespPort).ToString(), 0, 0, problem);
}

/// <summary>A backup that has ended, well or not.</summary>
/// <param name="Nodes">Every member, also those of which it has nothing.</param>
/// <param name="Uncovered">Partitions that may lack acknowledged writes.</param>
internal sealed record Manifest(string Id, long AskedMs, long EndedMs, bool IsScheduled, IReadOnlyList<NodeOutcome> Nodes, IReadOnlyList<int> Uncovered)
{
    /// <summary>The nodes tried to cut their logs at one causal time, but too few of them did.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MissedCut { get; init; }

    internal bool IsComplete => Uncovered.Count == 0;

    /// <summary>Of one that is not complete.</summary>
    internal string Why => string.Join("; ", Nodes.Where(static node => (node.Problem + node.Damage).Length > 0)
        .Select(static node => $"node {node.Id}: {node.Problem}{node.Damage}").DefaultIfEmpty(
            "their replicas were catching up or moving"));
}

/// <summary>What reading all of a backup again has found.</summary>
internal sealed record Verification(string Id, long BegunMs, long Bytes, IReadOnlyList<string> Problems);

/// <summary>What the operator has asked for.</summary>
/// <param name="EveryMs">Between scheduled backups; 0: there are none.</param>
/// <param name="KeepMs">How long backups and moments are kept; 0: for ever.</param>
/// <param name="Archives">The logs are archived continuously.</param>
internal sealed record BackupPolicy(long EveryMs, long KeepMs, bool Archives)
{
    internal static BackupPolicy None { get; } = new(0, 0, false);
}
