using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sql;

/// <summary>TORC.SQL: hands the statement to the <see cref="ISqlRunner"/>, and waits for its answer.</summary>
internal sealed class SqlPlan : CommandPlan, IUnblockable
{
    private PlanContext _context = null!;
    private SqlCall _call = null!;

    // The reply comes from the hosting process's SQL runner, not from requests to shards.
    public override bool IsAnsweredByHost => true;

    public override void Start(PlanContext context)
    {
        Session session = context.Session;
        byte[][] arguments = [.. Enumerable.Range(1, context.Arguments.Count - 1).Select(position => context.Arguments[position].ToArray())];
        (_context, _call) = (context, new SqlCall(session, arguments, context.Call.Protocol, session.Login.Identity, session.ReadLevel, session.WriteLevel));
        string? refusal = session.Keyspace != 0 ? "ERR tables are in database 0: SELECT 0 first"
            : session.Host.Sql is { } runner ? runner.Begin(_call)
            : "ERR SQL is not available on this node";
        if (refusal is null)
        {
            session.QueryStartedMicros = session.Now.MonotonicMicros;
            return;
        }
        context.Reply.Error(refusal);
        context.Finish();
    }

    /// <summary>
    /// Writes the runner's reply. If there is none yet, the caller is CLIENT UNBLOCK, and this only requests
    /// cancellation, because only the runner knows whether the statement can still be stopped.
    /// </summary>
    public void Unblock(bool withError)
    {
        if (_call.Reply is not { } reply)
        {
            OnClosed(_context);
            return;
        }
        _context.Session.QueryStartedMicros = 0;
        _context.Reply.Write(reply);
        _context.Finish();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
        throw new InvariantException("a plan without requests got a reply");

    public override void OnClosed(PlanContext context) => context.Session.Host.Sql!.TryCancel(context.Session.Id);
}
