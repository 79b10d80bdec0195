using System.Runtime.InteropServices;
using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Feeds;

/// <summary>Why a run of a transaction has not appended all its entries, and so must not commit.</summary>
internal enum OutboxOverflow
{
    None,

    /// <summary>An outbox is full, and its entries must first be moved to the feed's stream.</summary>
    Full,

    /// <summary>The key's name is so long that its entries would not even fit into an empty outbox.</summary>
    TooLarge,
}

/// <summary>
/// Turns the writes of one run of a transaction into change feed entries, and appends them to outboxes. An outbox is an
/// internal row that commits together with the write, and buffers the entries until they are moved to the feed's
/// stream.
/// </summary>
/// <remarks>
/// An outbox must fit in one record, but a feed must not make a transaction fail. So as a transaction fills an outbox,
/// its entries first lose their values, and its remaining changes of the key then share one entry.
/// </remarks>
internal sealed class OutboxWriter(Transaction transaction)
{
    /// <summary>Allows for the fields by which a key's last entry can be longer than the one before it.</summary>
    private const int SpareBytes = 1 << 10;

    private readonly byte[] _id = NewId(transaction);
    private readonly Dictionary<TransactionRow, KeyEntries> _byRow = [];
    private readonly List<TransactionRow> _combining = [];

    /// <summary>How much a key's next entry says. Within a run, the detail only decreases.</summary>
    private enum Detail
    {
        Full,
        WithoutValues,
        Combined,
    }

    public static ReadOnlySpan<byte> FullError =>
        "BUSY too many changes are waiting to enter a change feed, so nothing was changed; "u8
        + "try again later, and check the feed with TORC.FEED INFO"u8;

    public OutboxOverflow Overflow { get; private set; }

    public static ReadOnlySpan<byte> TooLargeError =>
        "ERR the name of a key is too long for the entries of its change feed; use a shorter name"u8;

    private int RecordBytesMax => transaction.Context.Session.Node.Shards[0].RecordBytesMax;

    /// <summary>Sets how the next write of a row that a change feed covers is run and recorded.</summary>
    public void Prepare(TransactionRow row)
    {
        row.FeedCapture!.OmitsValues = _byRow.GetValueOrDefault(row) is { Detail: not Detail.Full };
        // The chunks are sent while the key is held, which a run on a shard cannot do.
        row.FeedCapture.MayExtendInChunks = transaction is { Body: CapturedCommandPlan, IsRunningOnShard: false }
            && (!row.IsRemote || transaction.Context.Session.View.Map!.Level >= ClusterLevel.LargeCoveredWrites);
    }

    /// <summary>Appends the pending changes of a row.</summary>
    /// <param name="row">A row whose key a change feed covers.</param>
    /// <param name="request">The command that has just run on it, or a step of that command.</param>
    public void Append(TransactionRow row, Request request)
    {
        ref KeyEntries? entries = ref CollectionsMarshal.GetValueRefOrAddDefault(_byRow, row, out _);
        entries ??= new KeyEntries();
        using var header = new ByteWriter();
        foreach (CapturedChange change in row.FeedCapture!.Pending)
        {
            // A snapshot has the version of the value that it shows, and combined changes share one version.
            if (change.SnapshotFeedId == 0 && entries.Detail != Detail.Combined)
                row.FeedCapture.EntryCount++;
            header.Clear();
            WriteHeader(header, row, request, change);
            entries.Detail = DetailOfNext(entries, header.Length, change.Values.Bytes);
            CapturedChange kept =
                entries.Detail == Detail.Full ? change : change with { Values = ChangeValues.Truncated };
            if (entries.Detail == Detail.Combined)
                Combine(row, entries, header.Written, kept);
            else
                AppendToFeeds(row, entries, header.Written, kept);
        }
        row.FeedCapture.Pending.Clear();
    }

    /// <summary>Appends the entries of combined changes. Call it after the last command of the run.</summary>
    public void EndRun()
    {
        foreach (TransactionRow row in _combining)
        {
            KeyEntries entries = _byRow[row];
            CombinedChanges combined = entries.Combined!;
            using var header = new ByteWriter();
            header.Write(combined.Header);
            if (combined.Count > 1)
                FeedEntry.WriteField(header, "combined"u8, combined.Count);
            AppendToFeeds(row, entries, header.Written, combined.Last);
        }
        _combining.Clear();
    }

    /// <summary>
    /// Creates a unique transaction ID. It includes the time because the node's counter starts at 1 after every
    /// restart.
    /// </summary>
    private static byte[] NewId(Transaction transaction)
    {
        TorcNode node = transaction.Context.Session.Node;
        return Encoding.ASCII.GetBytes(
            $"{transaction.Now.WallMs:x}-{node.View.Self:x}-{node.NextFeedTransactionId():x}");
    }

    private static ReadOnlySpan<byte> EventOf(Request request, CapturedChange change)
    {
        if (change.SnapshotFeedId != 0)
            return "snapshot"u8;
        if (change.Event != 0)
            return KeyEvents.NameOf(change.Event);
        Request call = request.ClientCommand ?? request;
        foreach (PlanEvent planned in call.Spec.EventsOfPlan?.Invoke(call) ?? [])
        {
            if ((planned.Database ?? call.Keyspace) == request.Keyspace
                && call.Arguments[planned.KeyAt].SequenceEqual(request.Key))
                return Encoding.ASCII.GetBytes(planned.Name);
        }
        if (call.Spec.Has(CommandFlags.Internal))
            return change.Kind == RowKind.None ? "del"u8 : "restore"u8;
        return Encoding.ASCII.GetBytes(call.Spec.Name.Replace('|', '-'));
    }

    private Detail DetailOfNext(KeyEntries entries, int headerBytes, int valueBytes)
    {
        if (entries.Detail == Detail.Combined || entries.AddedBytes < OutboxLimits.UnshortenedBytes(RecordBytesMax))
            return entries.Detail;
        bool hasValues = entries.Detail == Detail.Full
            && entries.OutboxBytes + valueBytes <= OutboxLimits.BytesWithValuesMax(RecordBytesMax);
        long neededBytes = entries.OutboxBytes + (hasValues ? valueBytes : 0) + (2L * headerBytes) + SpareBytes;
        return neededBytes > OutboxLimits.BytesMax(RecordBytesMax) ? Detail.Combined
            : hasValues ? Detail.Full
            : Detail.WithoutValues;
    }

    private void Combine(TransactionRow row, KeyEntries entries, ReadOnlySpan<byte> header, CapturedChange change)
    {
        if (entries.Combined is null)
            _combining.Add(row);
        entries.Combined = new CombinedChanges(header.ToArray(), change, (entries.Combined?.Count ?? 0) + 1);
    }

    private void AppendToFeeds(TransactionRow row, KeyEntries entries, ReadOnlySpan<byte> header, CapturedChange change)
    {
        TorcNode node = transaction.Context.Session.Node;
        using var entry = new ByteWriter();
        int longest = 0;
        foreach (FeedDefinition feed in row.FeedCapture!.Feeds)
        {
            // A snapshot entry copies an existing key into one feed only. For a real change, the ID is 0.
            if (change.SnapshotFeedId != 0 && change.SnapshotFeedId != feed.Id)
                continue;
            if (node.Shards[node.ShardOf(row.Partition)].FeedRelays.Outboxes.IsOverflowing(feed, row.Key))
                Overflow = OutboxOverflow.Full;
            entry.Clear();
            entry.Write(header);
            WriteValues(entry, change, feed.Values);
            TransactionRow outbox = transaction.Find(FeedKeys.OutboxKeyspace, FeedKeys.OutboxKey(feed.Id, row.Key));
            entries.OutboxBytes = Math.Max(entries.OutboxBytes, Append(outbox, entry.Written));
            longest = Math.Max(longest, entry.Length);
        }
        entries.AddedBytes += longest;
        // A run that will not commit appends nothing, but should stop collecting values all the same.
        entries.OutboxBytes = Math.Max(entries.OutboxBytes, entries.AddedBytes);
    }

    private void WriteHeader(ByteWriter entry, TransactionRow row, Request request, CapturedChange change)
    {
        FeedEntry.WriteField(entry, "key"u8, request.Key);
        FeedEntry.WriteField(entry, "event"u8, EventOf(request, change));
        FeedEntry.WriteField(entry, "time"u8, transaction.Now.WallMs);
        FeedEntry.WriteField(entry, "txn"u8, _id);
        FeedEntry.WriteField(entry, "version"u8, FeedVersion.Of(row).GetValueOrDefault().ToText());
        string type = transaction.Context.Session.Node.Commands.ChangeFormat!.TypeNameOf(change.Kind);
        FeedEntry.WriteField(entry, "type"u8, Encoding.ASCII.GetBytes(type));
        if (change.ExpiryMs != 0)
            FeedEntry.WriteField(entry, "expires"u8, change.ExpiryMs);
    }

    private void WriteValues(ByteWriter entry, CapturedChange change, FeedValues wanted)
    {
        if (change.SnapshotFeedId != 0)
            wanted = FeedValues.New;
        else if (change.Event == KeyEvents.Expired || change.Event == KeyEvents.FieldsExpired)
            wanted = FeedValues.Old;
        if (wanted == FeedValues.None)
            return;
        byte[]? old = wanted.HasFlag(FeedValues.Old) ? change.Values.Old : [];
        byte[]? now = wanted.HasFlag(FeedValues.New) ? change.Values.New : [];
        if (old is null || now is null || change.Values.Deleted is not { } deleted
            || old.Length + deleted.Length + now.Length > OutboxLimits.ValueBytes(RecordBytesMax))
        {
            FeedEntry.WriteField(entry, "truncated"u8, "1"u8);
            return;
        }
        entry.Write(old);
        entry.Write(deleted);
        entry.Write(now);
    }

    /// <summary>Returns the new size of the outbox, or 0 if nothing was appended.</summary>
    private int Append(TransactionRow outbox, ReadOnlySpan<byte> entry)
    {
        if (!outbox.IsHeld || Overflow != OutboxOverflow.None)
            return 0; // the outbox row has not been read yet or has no room, so this run will not commit
        int bytes = outbox.Append(entry);
        transaction.Workspace?.CountCommand(outbox, entry.Length, mayHaveChanged: true);
        if (bytes - outbox.LengthWhenRead > OutboxLimits.BytesMax(RecordBytesMax))
            Overflow = OutboxOverflow.TooLarge;
        else if (bytes > OutboxLimits.BytesMax(RecordBytesMax)
            || outbox.LengthWhenRead > OutboxLimits.BackpressureBytes(RecordBytesMax))
            Overflow = OutboxOverflow.Full;
        return bytes;
    }

    /// <summary>The entries that the run has made for one key. Sizes are those of the feed with the most.</summary>
    private sealed class KeyEntries
    {
        public Detail Detail { get; set; }

        public int AddedBytes { get; set; }

        public int OutboxBytes { get; set; }

        public CombinedChanges? Combined { get; set; }
    }

    /// <summary>The changes that share one entry, which has the header of the last of them.</summary>
    private sealed record CombinedChanges(byte[] Header, CapturedChange Last, long Count);
}
