using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sql;

public sealed record RunningStatement(long Client, long ElapsedMs, long RowsRead, string Text);

/// <summary>
/// Runs SQL for the node's clients. SQLite blocks, so statements run outside the node and access it like any other
/// client. Thread-safe.
/// </summary>
public interface ISqlRunner
{
    /// <summary>
    /// Starts a statement. Returns null if the call will be answered later, and otherwise an error message.
    /// </summary>
    string? Begin(SqlCall call);

    /// <summary>
    /// Requests that a client's running statement end with an error. Returns false if the client has none.
    /// </summary>
    bool TryCancel(long client);

    IReadOnlyList<RunningStatement> RunningOf(string user);
}

/// <summary>One TORC.SQL call, with a snapshot of its connection's settings.</summary>
/// <param name="Session">The calling connection, which only its owning thread may use.</param>
/// <param name="Arguments">The statement, then its parameters.</param>
public sealed record SqlCall(
    Session Session, byte[][] Arguments, RespProtocol Protocol, Identity Identity,
    ConsistencyLevel? ReadLevel, ConsistencyLevel? WriteLevel)
{
    internal byte[]? Reply { get; private set; }

    /// <summary>Delivers the reply. Only the thread that owns the session may call this.</summary>
    public void Answer(byte[] reply, Instant now)
    {
        Reply = reply;
        Session.Unblock(withError: false, now);
    }
}
