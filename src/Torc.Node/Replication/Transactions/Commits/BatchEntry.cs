using System.Runtime.CompilerServices;
using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>One key of a write batch, and its new row.</summary>
/// <param name="Stamp">The new row's version.</param>
/// <param name="Base">
/// If set, the row contains a <see cref="ValuePatch"/> against the row of this version, instead of a full value.
/// </param>
internal sealed record BatchEntry(byte Keyspace, byte[] Key, Version Stamp, byte[] Row, Version Base = default)
{
    /// <summary>
    /// If an edit of a large row is at least the row's size divided by this number, the store logs the whole row
    /// instead of the edit.
    /// </summary>
    private const int EditDivisor = 4;

    /// <summary>A hash of the database and the key, which identifies the key in locks and queues.</summary>
    public ulong DbKeyHash => Request.DbKeyHashOf(Keyspace, KeyHash);

    private ulong KeyHash { get; } = StableHash.Hash64(Key);

    public bool IsPatch => !Base.IsNone;

    /// <summary>Set if the row is a manifest whose chunks another key of the batch has.</summary>
    public MoveOrigin? Origin { get; init; }

    public static BatchEntry Of(byte keyspace, ReadOnlySpan<byte> key, Version stamp, in TransactionValue value)
    {
        using var row = new ByteWriter(value.Value.Length + 64);
        value.WriteRow(row, stamp);
        return new BatchEntry(keyspace, key.ToArray(), stamp, row.Written.ToArray(), value.Base);
    }

    public RecordKey KeyIn(ushort partition) => new(Keyspace, partition, KeyHash, Key);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public TransactionValue ValueAt(long wallMs) =>
        IsPatch ? TransactionValue.OfPatch(View(), Base, wallMs) : TransactionValue.Of(View(), wallMs);

    /// <summary>Whether this entry is a patch against the given row.</summary>
    public bool IsPatchFor(in RowView row) => IsPatch && ValueAt(0).IsPatchFor(row);

    /// <summary>
    /// Whether a replica with the given row needs this patch, but lacks the version that it is based on.
    /// </summary>
    public bool LacksBaseIn(in RowView row) => IsPatch && row.MaxVersion < Stamp && !IsPatchFor(row);

    /// <summary>
    /// Returns this entry with a full row instead of its patch, if the given row is the patch's base or its result.
    /// Otherwise returns the entry unchanged.
    /// </summary>
    public BatchEntry WithFullRow(in RowView row)
    {
        if (IsPatch && row.MaxVersion == Stamp)
            return this with { Row = row.Encoded.ToArray(), Base = Version.None };
        if (!IsPatchFor(row))
            return this;
        if (row.IsChunked) // a large value that is stored in pieces, which its manifest lists
            return this with { Row = ResultOn(row).Encoded.ToArray(), Base = Version.None };
        return AppliedTo(row.Value);
    }

    /// <summary>The same entry with the result of its patch on the base row's value.</summary>
    public BatchEntry AppliedTo(ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> patch = View().Value;
        using var fullRow = new ByteWriter(value.Length + Row.Length);
        fullRow.Write(Row.AsSpan(..^patch.Length));
        ValuePatch.Apply(View().Kind, value, patch, fullRow);
        return this with { Row = fullRow.Written.ToArray(), Base = Version.None };
    }

    /// <summary>Like <see cref="WithFullRow"/>, using the row that the shard stores.</summary>
    public BatchEntry WithFullRowFrom(ShardCore shard, ushort partition) =>
        IsPatch && shard.Rows.Read(KeyIn(partition), null, shard.Outbox, out RowView row, out _) == FindOutcome.Found
            ? WithFullRow(row)
            : this;

    /// <summary>Returns the result of applying the patch to its base row.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public RowView ResultOn(scoped in RowView row)
    {
        if (row.Large is not LargeRow large)
            return WithFullRow(row).View();
        RowView patch = View();
        LargeEdit edit = large.Patch(Stamp, patch.ExpiryMs, patch.Value);
        edit.View(Stamp, out RowView result);
        if (patch.HasRequestIds)
            edit.AddRequestIds(Stamp, patch.RequestIds, out result);
        return result;
    }

    /// <summary>
    /// Checks whether a replica with this row can <see cref="Apply"/> the entry, and computes the space that it needs.
    /// </summary>
    public ApplyOutcome Prepare(ShardForCommits shard, ushort partition, in RowView row, out SpaceNeed need)
    {
        need = default;
        if (LacksBaseIn(row))
            return ApplyOutcome.LacksBase;
        RowView result = IsPatchFor(row) ? ResultOn(row) : View();
        bool addsKey = result.HasValue && !row.HasValue;
        WritePurpose purpose = shard.Store.IsDiskFull ? Removals.PurposeOf(row, result) : WritePurpose.Replicated;
        bool grows = addsKey || (result.HasValue && (shard.IsPersistent
            ? purpose == WritePurpose.Replicated
            : result.ValueLength > row.ValueLength));
        int bytes = BytesOf(shard, row, result);
        long freedBytes = grows || !row.HasValue ? 0 : row.ValueLength - (result.HasValue ? result.ValueLength : 0);
        // The outbox keyspace stores undelivered change feed entries, whose space is counted separately.
        need = Keyspace == FeedKeys.OutboxKeyspace
            ? new SpaceNeed(bytes, Grows: false, addsKey) { OutboxBytes = grows ? bytes : 0 }
            : new SpaceNeed(bytes, grows, addsKey)
            {
                FreedBytes = Math.Max(0, freedBytes),
                Shrinks = result.HasValue,
                Delivers = purpose == WritePurpose.Delivery,
            };
        return result.Large switch
        {
            LargeEdit edit => shard.Chunks.Admit(KeyIn(partition), edit),
            LargeRow when Origin is not null => ApplyOutcome.Applied, // PreparedMoves checks for the chunks
            LargeRow manifest => shard.Chunks.EnsureChunks(KeyIn(partition), manifest.Manifest!, row),
            _ => SpaceNeed.ExtraBytes(Key.Length, result.Length, 0) <= shard.RecordBytesMax
                ? ApplyOutcome.Applied : ApplyOutcome.TooLarge,
        };
    }

    /// <summary>The memory or log space that storing the new row takes.</summary>
    private int BytesOf(ShardCore shard, in RowView row, in RowView result)
    {
        if (result.Large is LargeEdit edit)
        {
            int editBytes = edit.Difference.Length;
            bool isLoggedWhole = shard.IsPersistent && edit.Manifest is null && editBytes >= edit.Length / EditDivisor;
            return SpaceNeed.ExtraBytes(Key.Length, isLoggedWhole ? (int)edit.Length : editBytes, 0);
        }
        if (result.IsDeleted && shard.Rows.SkipsTombstones)
            return 0;
        int overwrittenBytes = shard.IsPersistent || row.Large is not null ? 0 : row.Length;
        return SpaceNeed.ExtraBytes(Key.Length, result.Large is null ? result.Length : Row.Length, overwrittenBytes);
    }

    /// <summary>
    /// Stores the new row. A patch has no effect if its base row was replaced, flushed or has expired.
    /// </summary>
    /// <param name="shard">The shard that has the replica.</param>
    /// <param name="partition">The key's partition.</param>
    /// <param name="finished">The completed disk read of an earlier attempt, if any.</param>
    /// <param name="isReplicated">
    /// Whether the write may use the store's reserved space, because other replicas have it too.
    /// </param>
    public ApplyResult Apply(ShardForCommits shard, ushort partition, ColdRead? finished, bool isReplicated = true)
    {
        RecordKey key = KeyIn(partition);
        RowView result = View();
        if (IsPatch)
        {
            FindOutcome found = shard.Rows.Read(
                key, finished, shard.Outbox, out RowView row, out _, out ColdRead? cold, forRangeUpdate: true);
            if (found == FindOutcome.Damaged)
                shard.OnDamagedRecord(partition);
            if (!IsPatchFor(row))
                return new ApplyResult(
                    found == FindOutcome.Cold ? ApplyOutcome.Cold : ApplyOutcome.Applied,
                    false, row.MaxVersion, false, cold);
            result = ResultOn(row);
        }
        return isReplicated ? shard.ApplyReplicated(key, result, finished) : shard.Apply(key, result, finished);
    }

    public RowView View() => RowView.FromValidated(Stamp, Row);
}
