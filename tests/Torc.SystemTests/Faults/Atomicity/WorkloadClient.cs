using Torc.Protocols.Resp;
using Torc.SystemTests.Consistency;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>A client that mixes writes with read-only transactions, and counts the outcomes.</summary>
internal abstract class WorkloadClient(TorcNode node, int seed, string subject) : NodeClient(node)
{
    private const int OperationsPerAudit = 6;
    private const int PauseAfterErrorMs = 20;
    private volatile int _acknowledged;
    private volatile int _audits;

    /// <summary>The name of the <see cref="Bank"/> or <see cref="QueueRing"/> that the client uses.</summary>
    internal string Subject => subject;

    internal int Acknowledged => _acknowledged;

    internal int Audits => _audits;

    internal int Refused { get; private set; }

    internal int Unknown { get; private set; }

    protected Random Random { get; } = new(seed);

    protected abstract Outcome Write(RespClient connection);

    /// <summary>Checks an invariant with a read-only transaction. Returns false if the read failed.</summary>
    protected abstract bool TryAudit(RespClient connection);

    protected sealed override void Send(RespClient connection)
    {
        if (Random.Next(OperationsPerAudit) == 0)
        {
            if (TryAudit(connection))
                _audits++;
            return;
        }
        // Counted in advance, because a lost connection throws.
        Unknown++;
        Outcome outcome = Write(connection);
        if (outcome == Outcome.Unknown)
            return;
        Unknown--;
        if (outcome == Outcome.Acknowledged)
            _acknowledged++;
        else
            Refused++;
    }

    /// <summary>
    /// Maps a reply to an outcome. Reports errors that no fault explains, and backs off after any error.
    /// </summary>
    protected Outcome Classify(RespValue reply)
    {
        if (reply.FirstError() is not { } error)
            return reply.IsNull ? Outcome.Refused : Outcome.Acknowledged;
        string code = error.Text.Split(' ')[0];
        if (code is not ("TIMEOUT" or "UNAVAILABLE" or "LOADING" or "BUSY" or "EXECABORT"))
            Report($"unexpected reply {reply}");
        Thread.Sleep(PauseAfterErrorMs);
        return reply.IsError && code != "TIMEOUT" ? Outcome.Refused : Outcome.Unknown;
    }
}
