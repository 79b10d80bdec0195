using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>The commands that a connection has queued since MULTI. <see cref="ExecPlan"/> runs them.</summary>
internal sealed class MultiQueue(Session session)
{
    private readonly List<Request> _commands = [];
    private long _bytes;
    private int _split; // where the last search for the end of a transaction stopped

    public IReadOnlyList<Request> Commands => _commands;

    public long ArgumentBytes { get; private set; }

    /// <summary>Whether a command was refused, so that EXEC will abort.</summary>
    public bool IsFailed { get; private set; }

    /// <summary>Whether TORC.REQUEST has been queued.</summary>
    public bool HasRequestId { get; private set; }

    /// <summary>The database that the last valid SELECT in the queue names, or null.</summary>
    public byte? SelectedDatabase { get; private set; }

    public void Fail() => IsFailed = true;

    /// <summary>
    /// Marks the transaction as failed after a command was refused with the error in <paramref name="reply"/>. If the
    /// command is EXEC itself, the transaction is discarded.
    /// </summary>
    public void OnRefused(Request request, ByteWriter reply)
    {
        Fail();
        if (request.Spec is not { Name: "exec" })
            return;
        string error = ReplyReader.ErrorText(reply.Written).Text();
        reply.Clear();
        reply.Error("EXECABORT Transaction discarded because of: "
            + $"{(error.StartsWith("ERR ", StringComparison.Ordinal) ? error[4..] : error)}");
        session.EndTransaction();
    }

    /// <summary>Whether a command runs immediately inside MULTI instead of being queued.</summary>
    public static bool RunsAtOnce(CommandSpec spec) => spec.Has(CommandTraits.NotQueued);

    /// <summary>Refuses MULTI or WATCH inside MULTI. Valkey then aborts the transaction, but Redis does not.</summary>
    public void RefuseNested(Request request, ReadOnlySpan<byte> redisError, ByteWriter reply)
    {
        if (request.Dialect.HasStrictTransactions)
            RefuseAndFail(request, reply);
        else
            reply.Error(redisError);
    }

    private void RefuseAndFail(Request request, ByteWriter reply)
    {
        reply.Error(request.Dialect.NotInTransactionError(request.Spec.Name));
        Fail();
    }

    /// <summary>Queues a copy of a command for EXEC, and writes QUEUED or an error.</summary>
    public void Add(Request request, ByteWriter reply)
    {
        if (request.Spec.Has(CommandFlags.NoMulti)
            || (request.Spec.Has(CommandTraits.SetsReplyMode) && request.Dialect.HasStrictTransactions))
        {
            RefuseAndFail(request, reply);
            return;
        }
        _bytes += request.Arguments.BytesWithOverhead;
        if (_bytes > session.Node.Limits.CommandBytesMax)
        {
            reply.Error(
                $"ERR the queued commands exceed the limit of {session.Node.Limits.CommandBytesMax} bytes per "
                + "transaction; split the transaction");
            Fail();
            return;
        }
        Request copy = session.RentRequest();
        copy.Arguments.CopyFrom(request.Arguments);
        copy.Spec = request.Spec;
        copy.Kind = request.Kind;
        copy.ReadLevel = request.ReadLevel;
        copy.WriteLevel = request.WriteLevel;
        _commands.Add(copy);
        HasRequestId |= RequestCommand.Is(copy.Spec);
        if (copy.Spec.Has(CommandTraits.SelectsDatabase)
            && ArgumentText.TryKeyspace(copy.Arguments[1], out byte database, out _))
            SelectedDatabase = database;
        ArgumentBytes += copy.Arguments.ArgumentBytes;
        reply.SimpleString("QUEUED"u8);
    }

    /// <summary>
    /// Database-wide commands can split the queue into several transactions. Returns the end of the transaction that
    /// starts at a position, or that position if its command runs outside any transaction. Each call must start at or
    /// after the previous result.
    /// </summary>
    public int EndOfTransaction(int start)
    {
        int end = start;
        for (_split = Math.Max(_split, start); _split < _commands.Count; _split++)
        {
            Request request = _commands[_split];
            if (SplitsTransaction(request))
                break;
            if (!TransactionExecutor.IsDatabaseWide(request) && !request.Spec.Has(CommandTraits.SelectsDatabase))
                end = _split + 1;
        }
        return end;
    }

    /// <summary>Whether a command may change a whole database or the server, which cannot be undone.</summary>
    public static bool IsDatabaseWideChange(Request request) =>
        TransactionExecutor.IsDatabaseWide(request)
        && (request.Spec.IsWrite || request.Spec.Has(CommandFlags.Admin)
            || request.Spec.Has(CommandTraits.SplitsTransaction));

    /// <summary>
    /// Whether a command must run between two transactions. Besides database-wide changes, this applies to search
    /// queries (recognized by the ReadOnly and NoScript flags), because only a commit puts earlier writes into a search
    /// index.
    /// </summary>
    public static bool SplitsTransaction(Request request) =>
        IsDatabaseWideChange(request)
        || (TransactionExecutor.IsDatabaseWide(request)
            && request.Spec.Has(CommandFlags.ReadOnly) && request.Spec.Has(CommandFlags.NoScript));

    public void End()
    {
        _commands.ForEach(Session.Return);
        _commands.Clear();
    }
}
