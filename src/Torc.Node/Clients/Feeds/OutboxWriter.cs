using System.Text;
using Torc.Core.Feeds;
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

    /// <summary>The entries would not even fit into an empty outbox.</summary>
    TooLarge,
}

/// <summary>
/// Turns the writes of one run of a transaction into change feed entries, and appends them to outboxes. An outbox is an
/// internal row that commits together with the write, and buffers the entries until they are moved to the feed's
/// stream.
/// </summary>
internal sealed class OutboxWriter(Transaction transaction)
{
    private readonly byte[] _id = NewId(transaction);

    public static ReadOnlySpan<byte> FullError =>
        "BUSY too many changes are waiting to enter a change feed, so nothing was changed; "u8
        + "try again later, and check the feed with TORC.FEED INFO"u8;

    public OutboxOverflow Overflow { get; private set; }

    public byte[] TooLargeError => Encoding.ASCII.GetBytes(
        $"ERR a transaction or script can add at most {OutboxLimits.BytesMax(RecordBytesMax)} bytes of entries "
        + "for one key to a change feed; split it into batches");

    private int RecordBytesMax => transaction.Context.Session.Node.Shards[0].RecordBytesMax;

    /// <summary>Appends the pending changes of a row.</summary>
    /// <param name="row">A row whose key a change feed covers.</param>
    /// <param name="request">The command that has just run on it, or a step of that command.</param>
    public void Append(TransactionRow row, Request request)
    {
        TorcNode node = transaction.Context.Session.Node;
        using var entry = new ByteWriter();
        foreach (CapturedChange change in row.FeedCapture!.Pending)
        {
            foreach (FeedDefinition feed in row.FeedCapture.Feeds)
            {
                // A snapshot entry copies an existing key into one feed only. For a real change, the ID is 0.
                if (change.SnapshotFeedId != 0 && change.SnapshotFeedId != feed.Id)
                    continue;
                if (node.Shards[node.ShardOf(row.Partition)].FeedRelays.Outboxes.IsOverflowing(feed, row.Key))
                    Overflow = OutboxOverflow.Full;
                entry.Clear();
                WriteHeader(entry, request, change);
                WriteValues(entry, change, feed.Values);
                Append(transaction.Find(FeedKeys.OutboxKeyspace, FeedKeys.OutboxKey(feed.Id, row.Key)), entry.Written);
            }
        }
        row.FeedCapture.Pending.Clear();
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

    private void WriteHeader(ByteWriter entry, Request request, CapturedChange change)
    {
        FeedEntry.WriteField(entry, "key"u8, request.Key);
        FeedEntry.WriteField(entry, "event"u8, EventOf(request, change));
        FeedEntry.WriteField(entry, "time"u8, transaction.Now.WallMs);
        FeedEntry.WriteField(entry, "txn"u8, _id);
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

    private void Append(TransactionRow outbox, ReadOnlySpan<byte> entry)
    {
        if (!outbox.IsHeld || Overflow != OutboxOverflow.None)
            return; // the outbox row has not been read yet or has no room, so this run will not commit
        int bytes = outbox.Append(entry);
        transaction.Workspace?.CountCommand(outbox, entry.Length, mayHaveChanged: true);
        if (bytes - outbox.LengthWhenRead > OutboxLimits.BytesMax(RecordBytesMax))
            Overflow = OutboxOverflow.TooLarge;
        else if (bytes > OutboxLimits.BytesMax(RecordBytesMax)
            || outbox.LengthWhenRead > OutboxLimits.BackpressureBytes(RecordBytesMax))
            Overflow = OutboxOverflow.Full;
    }
}
