using System.Text;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Applies a <see cref="Transaction"/> with a request ID only once. The ID and the reply are stored in the row of one
/// of its keys, where a single-key write would store them, and are committed together with the transaction's changes.
/// All attempts write that row, even if their commands leave it alone, so at most one of them can commit. A retry
/// looks for the ID in all of its keys, because the client may have built it again with the keys in another order.
/// </summary>
/// <param name="keyspace">The database of the key.</param>
/// <param name="key">The declared key that is to store the ID.</param>
/// <param name="queuedCommands">For EXEC, the number of commands that run inside the transaction.</param>
internal sealed class RetryCheck(byte keyspace, byte[] key, int? queuedCommands = null)
{
    private static ReadOnlySpan<byte> ResultLostError =>
        "TIMEOUT the outcome is not known: the command was retried, and its result is no longer known"u8;

    /// <summary>Whether the latest run was answered without running the body.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>
    /// Answers a transaction that holds its keys with the reply of an earlier attempt, or fails it. Returns false if
    /// the body has to run.
    /// </summary>
    public bool TryAnswer(Transaction transaction)
    {
        PlanContext context = transaction.Context;
        HasAnswered = true;
        foreach (TransactionRow row in transaction.Rows.Held)
        {
            if (!AppliedRequests.TryFind(row.RequestIds, context.Call.RequestId, out ReadOnlySpan<byte> recorded))
                continue;
            Replay(transaction, RecordedReply.ReplyOf(recorded));
            return true;
        }
        ReadOnlySpan<byte> ids = transaction.Find(keyspace, key).RequestIds;
        if (ArchivedRequestIds.IsFull(ids, transaction.Now.WallMs, context.Session.Node.Shards[0].RecordBytesMax))
            transaction.FailRun(Encoding.ASCII.GetBytes(ArchivedRequestIds.FullError));
        else
            HasAnswered = false;
        return HasAnswered;
    }

    /// <summary>Adds the ID and the reply to the commit, after the body has run to its end.</summary>
    public void Record(Transaction transaction)
    {
        TransactionRow row = transaction.Find(keyspace, key);
        if (HasAnswered || transaction.Body.IsAborted || !row.IsHeld || row.IsFlushed)
            return;
        using var reply = new ByteWriter();
        WriteHeader(reply);
        WriteReply(transaction, reply);
        row.NewRequestRecord =
            AppliedRequests.Encode(transaction.Context.Call.RequestId, transaction.Now.WallMs, reply.Written);
    }

    private void Replay(Transaction transaction, ReadOnlySpan<byte> recorded)
    {
        transaction.Body.Usage?.Begin();
        transaction.Tracked?.IsOutdated = true;
        transaction.RecordPossibleWrites();
        using var header = new ByteWriter();
        WriteHeader(header);
        // EXEC has to give one reply for each command, which the record of a different transaction may not have.
        if (recorded.IsEmpty || !recorded.StartsWith(header.Written))
        {
            transaction.FailRun(ResultLostError);
            return;
        }
        ByteWriter reply = transaction.Context.Reply;
        reply.Truncate(transaction.Body.ReplyStart);
        reply.Write(recorded[header.Length..]);
        AppliedRequests.ConvertNullReply(reply, transaction.Context.Call.Protocol);
    }

    private void WriteHeader(ByteWriter to)
    {
        if (queuedCommands is { } count)
            to.ArrayHeader(count);
    }

    /// <summary>
    /// Writes the reply for a retry. A PUBLISH between MULTI and EXEC is answered only after the commit, so its present
    /// number of receivers stands in.
    /// </summary>
    private static void WriteReply(Transaction transaction, ByteWriter to)
    {
        ReadOnlySpan<byte> reply = transaction.Context.Reply.Written;
        int written = transaction.Body.ReplyStart;
        foreach ((Request message, int at) in transaction.Messages.Where(static message => message.At >= 0))
        {
            to.Write(reply[written..at]);
            to.Integer(transaction.Context.Session.Node.Broker.Topics.Receivers
                .Of(message.Spec.Channels!.Value.Kind, message.Arguments[1]));
            written = at;
        }
        to.Write(reply[written..]);
    }
}
