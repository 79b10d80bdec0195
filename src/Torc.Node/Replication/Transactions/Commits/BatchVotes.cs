using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.ActiveActive;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// The keys of a transaction's write batch that go to one shard of one node in one message, and that shard's answers.
/// </summary>
internal sealed class BatchPart(ushort node, ushort partition, ushort number)
{
    public ushort Node => node;

    /// <summary>A partition of the receiving shard.</summary>
    public ushort Partition => partition;

    public ushort Number => number;

    /// <summary>Indexes into the batch's keys.</summary>
    public List<int> Keys { get; } = [];

    public int Bytes { get; set; }

    /// <summary>
    /// If nonzero, the replicas in this part's site (data center) may accept the batch's commit without waiting for the
    /// coordinator, as soon as this many parts there have voted in favor.
    /// </summary>
    public ushort SiteParts { get; set; }

    public bool IsSent { get; set; }

    /// <summary>Whether the part was sent with the permission to accept the commit along with its vote.</summary>
    public bool MayAcceptEarly { get; set; }

    public VoteMessage? Vote { get; set; }

    /// <summary>The node went down or may have lost its log, so its vote does not count.</summary>
    public bool IsLost { get; set; }

    public bool IsResolved { get; set; } // the replica has confirmed that it applied the part

    /// <summary>The part's vote has not arrived, and would count.</summary>
    public bool IsAwaited => Vote is null && !IsLost;
}

/// <summary>Splits a batch into parts, and counts the votes of each key's replicas.</summary>
internal sealed class BatchVotes
{
    private const int PartBytesMax = 1 << 20;

    private readonly ClusterMap _map;
    private readonly ConsistencyLevel _level;
    private readonly ushort _self;
    private readonly ushort[] _partitions;

    public BatchVotes(ShardForCommits shard, BatchKey[] keys, ConsistencyLevel level)
    {
        _map = shard.View.Map!;
        for (int index = 0; _map.HasActiveActive && index < keys.Length; index++)
            level = ActiveActiveRules.EffectiveLevel(_map, keys[index].Entry.Keyspace, level);
        _level = level;
        _self = shard.View.Self;
        _partitions = Array.ConvertAll(keys, static key => key.Partition);
        int bytesMax = Math.Min(PartBytesMax, shard.RecordBytesMax / 2);
        Dictionary<int, BatchPart> open = [];
        for (int index = 0; index < keys.Length; index++)
        {
            ushort partition = _partitions[index];
            HasMovingKey |= _map.IsMoving(partition);
            foreach (ushort node in _map.MembersOf(partition))
            {
                int address = (node << 16) | shard.Commits.Links.ShardOf(node, partition);
                ref BatchPart? part = ref CollectionsMarshal.GetValueRefOrAddDefault(open, address, out _);
                if (part is null || part.Bytes + keys[index].Bytes > bytesMax)
                {
                    part = new BatchPart(node, part?.Partition ?? partition, (ushort)Parts.Count);
                    part.IsLost = !shard.View.IsUp(node);
                    Parts.Add(part);
                }
                part.Keys.Add(index);
                part.Bytes += keys[index].Bytes;
            }
        }
        IsSimpleMajority = level == ConsistencyLevel.Quorum && !HasMovingKey
            && Parts.TrueForAll(part => part.Keys.Count == keys.Length);
    }

    public List<BatchPart> Parts { get; } = [];

    /// <summary>Every part has all keys, and any majority of the parts is a quorum.</summary>
    public bool IsSimpleMajority { get; }

    public bool HasMovingKey { get; } // some key's partition is moving to other replicas

    public bool NeedsEverySite => _level is ConsistencyLevel.EachQuorum or ConsistencyLevel.All;

    public bool IsPrepared => FirstKeyWithoutQuorum(static part => part is { IsLost: false, Vote: not null }) < 0;

    /// <summary>The first key that cannot be prepared even if all outstanding votes are in favor, or -1.</summary>
    public int FirstRefusedKey => FirstKeyWithoutQuorum(static part => !part.IsLost);

    /// <summary>A quorum of each key's replicas has applied the batch, or no replica is left that could.</summary>
    public bool IsApplied =>
        Parts.TrueForAll(static part => part.IsResolved || !part.IsSent)
        || FirstKeyWithoutQuorum(static part => part is { IsLost: false, Vote: not null, IsResolved: true }) < 0;

    /// <summary>Whether these parts prepare every key if their outstanding votes are in favor.</summary>
    public bool CouldBeQuorum(Func<BatchPart, bool> isSelected) => FirstKeyWithoutQuorum(isSelected) < 0;

    /// <summary>The size of the other parts for the same shard.</summary>
    public uint OtherPartsBytesOf(BatchPart part) => IsSimpleMajority ? 0 : uint.CreateSaturating(Parts
        .Where(other => other != part && other.Node == part.Node && other.Partition == part.Partition)
        .Sum(static other => (long)other.Bytes));

    public static bool IsInFavor(VoteMessage vote) =>
        !MemoryMarshal.AsBytes(vote.Votes.AsSpan()).ContainsAnyExcept((byte)KeyVote.Prepared);

    /// <summary>All votes other than <see cref="KeyVote.Prepared"/>, with the indexes of their keys.</summary>
    public IEnumerable<(int Key, KeyVote Vote)> Refusals() => Parts
        .SelectMany(static part => part.Keys.Zip(part.Vote?.Votes ?? []))
        .Where(static pair => pair.Second != KeyVote.Prepared);

    /// <summary>
    /// Returns the first key for which the selected parts are not a quorum, or -1. A part that has not voted yet counts
    /// as in favor.
    /// </summary>
    private int FirstKeyWithoutQuorum(Func<BatchPart, bool> isSelected)
    {
        int selected = 0, inFavor = 0;
        foreach (BatchPart part in Parts)
        {
            selected += isSelected(part) ? 1 : 0;
            inFavor += isSelected(part) && (part.Vote is null || IsInFavor(part.Vote)) ? 1 : 0;
        }
        if (IsSimpleMajority && (2 * inFavor > Parts.Count || 2 * selected <= Parts.Count))
            return 2 * inFavor > Parts.Count ? -1 : 0;
        var replicas = new ReplicaSet[_partitions.Length];
        foreach (BatchPart part in Parts.Where(isSelected))
        {
            for (int index = 0; index < part.Keys.Count; index++)
            {
                int key = part.Keys[index];
                if (part.Vote is null || part.Vote.Votes[index] == KeyVote.Prepared)
                    replicas[key] = replicas[key].With(_map.MembersOf(_partitions[key]).IndexOf(part.Node));
            }
        }
        for (int key = 0; key < replicas.Length; key++)
        {
            // While a partition moves, the joint rule requires a quorum of both its old and its new replicas.
            if (!JointRules.Of(_map, _level, _partitions[key], _self).IsMetBy(replicas[key]))
                return key;
        }
        return -1;
    }
}
