using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Implements a command that always runs as a transaction. It is called again if the transaction is retried.
/// </summary>
internal delegate void TransactionHandler(in TransactionContext context);

/// <summary>
/// Lets a <see cref="TransactionHandler"/> run other commands (steps) on the keys of the client's command (the call).
/// The transaction has already loaded the rows, so each step replies synchronously.
/// </summary>
internal readonly struct TransactionContext(
    TransactionExecutor executor, Request call, ByteWriter reply, Request step, ByteWriter stepReply)
{
    public CommandBuffer Arguments => call.Arguments;

    public RespProtocol Protocol => call.Protocol;

    /// <summary>The call's reply is appended to this buffer.</summary>
    public ByteWriter Reply => reply;

    /// <summary>
    /// Whether a key is known to have a value of this type. False means that a command must be run to find out.
    /// </summary>
    public bool IsKnownToHold(int keyAt, RowKind kind) => executor.IsRunningOnShard && RowOf(keyAt).Kind == kind;

    /// <summary>Returns a key's expiry time (see <see cref="TransactionRow.DeadlineMs"/>).</summary>
    public long ExpiryMsOf(int keyAt) => RowOf(keyAt).DeadlineMs;

    public FeedVersion? FeedVersionOf(int keyAt) => FeedVersion.Of(RowOf(keyAt));

    /// <summary>Runs a command on one of the call's keys. The reply is valid until the next command runs.</summary>
    public ReadOnlySpan<byte> Run(string command, int keyAt) => Run(command, keyAt..(keyAt + 1));

    /// <summary>Runs a command with one argument after the key, which may be part of the previous reply.</summary>
    public ReadOnlySpan<byte> Run(string command, int keyAt, scoped ReadOnlySpan<byte> argument)
    {
        BeginStep(command, keyAt..(keyAt + 1));
        step.Arguments.Add(argument);
        return RunStep();
    }

    /// <summary>Runs a command with a range of the call's arguments, of which the first is the key.</summary>
    public ReadOnlySpan<byte> Run(string command, Range arguments)
    {
        BeginStep(command, arguments);
        return RunStep();
    }

    /// <summary>
    /// Pops from a large list and appends the element to <see cref="Reply"/>, which is much faster than running LPOP or
    /// RPOP. Returns false, and changes nothing, if that command has to run instead. This fast path never removes the
    /// last element.
    /// </summary>
    public bool TryPop(int keyAt, bool atHead, byte keyEvent)
    {
        // A transaction has a workspace (its working copies of rows) only while it runs on a shard's thread.
        if (executor.Transaction.Workspace is not { } workspace)
            return false;
        TransactionRow row = RowOf(keyAt);
        if (!row.TryPop(atHead, workspace.Shard.Now.EarliestMs, out ReadOnlySpan<byte> element))
            return false;
        reply.Bulk(element);
        workspace.CountCommand(row, element.Length, mayHaveChanged: true);
        executor.Notify(keyEvent, call.Keyspace, Arguments[keyAt]);
        return true;
    }

    /// <summary>Like <see cref="TryPop"/>, for LPUSH and RPUSH.</summary>
    public bool TryPush(int keyAt, bool atHead, ReadOnlySpan<byte> element, byte keyEvent)
    {
        if (executor.Transaction.Workspace is not { } workspace)
            return false;
        TransactionRow row = RowOf(keyAt);
        if (!row.TryPush(atHead, workspace.Shard.Now.EarliestMs, element, workspace.Shard))
            return false;
        workspace.CountCommand(row, element.Length, mayHaveChanged: true);
        executor.Notify(keyEvent, call.Keyspace, Arguments[keyAt]);
        return true;
    }

    private TransactionRow RowOf(int keyAt) => executor.Transaction.Find(call.Keyspace, Arguments[keyAt]);

    private void BeginStep(string command, Range arguments)
    {
        step.Arguments.Clear();
        step.BeginStepOf(call, executor.Session.Node.Commands, command);
        for (int index = arguments.Start.Value; index < arguments.End.Value; index++)
            step.Arguments.Add(Arguments[index]);
    }

    private ReadOnlySpan<byte> RunStep()
    {
        step.Kind = step.Spec.KindOf(step.Arguments);
        stepReply.Clear();
        executor.Run(step, stepReply);
        return stepReply.Written;
    }
}
