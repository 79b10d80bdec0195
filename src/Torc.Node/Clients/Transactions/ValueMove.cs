using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs the steps of one plan in a transaction. If the plan is RENAME, COPY or MOVE and reads a manifest, the
/// destination gets a <see cref="MovedValue"/>. That needs holds, because copying the chunks takes more than one turn.
/// </summary>
internal struct ValueMove(TransactionExecutor executor)
{
    private TransactionRow? _source;
    private FetchedValue? _manifest;

    public void RunStep(Request step, ByteWriter reply)
    {
        if (InternalCommands.WholeBytesMaxOf(step) is not null)
        {
            ReadSource(step, reply);
            return;
        }
        TransactionRow row = executor.RunOnRow(step, reply);
        // The reply is only a guess if the key is not held yet, or its coordinator has yet to evaluate the write.
        if (_manifest is not null && step.Spec.Name == InternalCommands.Put && reply.Written[0] == (byte)':'
            && row is { IsHeld: true, Remote: not { IsIncomplete: true } })
            OnStored(step, row, _manifest);
    }

    private void ReadSource(Request step, ByteWriter reply)
    {
        Transaction transaction = executor.Transaction;
        if (transaction.Workspace is { } turn && transaction.Find(step.Keyspace, step.Key) is var row
            && RecordSplit.IsWanted(turn.Shard, row.Kind, row.LengthWhenRead))
        {
            LeaveTurn(turn);
            reply.NullArray(step.Protocol);
            return;
        }
        _source = executor.RunOnRow(step, reply);
        transaction.HasAskedForManifest |= _source.IsRemote;
        if (!FetchedValue.IsManifest(reply.Written))
            return;
        if (transaction.Workspace is { } workspace)
            LeaveTurn(workspace);
        else
            _manifest = FetchedValue.From(reply.Written);
    }

    private readonly void LeaveTurn(Workspace workspace)
    {
        workspace.RequireHolds();
        executor.Transaction.IsMissingRows = true;
    }

    private readonly void OnStored(Request store, TransactionRow destination, FetchedValue manifest)
    {
        destination.TakeMovedValue(_source!, manifest.Kind, manifest.ExpiryMs, manifest.Value);
        if (manifest.Patch.IsEmpty)
            return;
        using var reply = new ByteWriter();
        Request patch = executor.Transaction.Context.NewRequest(InternalCommands.Patch);
        patch.Keyspace = store.Keyspace;
        patch.Kind = patch.Spec.Kind;
        patch.ClientCommand = store.ClientCommand;
        patch.Arguments.Add(store.Key);
        NumberArgument.Add(patch.Arguments, (ulong)manifest.ExpiryMs);
        patch.Arguments.Add(manifest.Patch);
        executor.Run(patch, reply);
        Session.Return(patch);
    }
}
