using Torc.Protocols.Resp;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>Moves jobs with the commands that job queues use, and checks in between that all jobs exist once.</summary>
internal sealed class QueueClient(TorcNode node, int seed, QueueRing ring) : WorkloadClient(node, seed, ring.Name)
{
    private const string BlockSeconds = "0.05";

    protected override Outcome Write(RespClient connection)
    {
        int list = Random.Next(QueueRing.Lists);
        string source = ring.Key(list);
        string target = ring.Key(list + 1);
        ring.BeginMove(list);
        RespValue reply = Random.Next(3) switch
        {
            0 => connection.Call("RPOPLPUSH", source, target),
            1 => connection.Call("LMOVE", source, target, "RIGHT", "LEFT"),
            _ => connection.Call("BLMOVE", source, target, "RIGHT", "LEFT", BlockSeconds),
        };
        Outcome outcome = Classify(reply);
        ring.EndMove(list, outcome, reply);
        return outcome;
    }

    protected override bool TryAudit(RespClient connection)
    {
        RespValue snapshot = connection.Transact(ring.Reads);
        if (Classify(snapshot) != Outcome.Acknowledged)
            return false;
        if (ring.Audit(snapshot) is { } violation)
            Report($"a read-only transaction saw that {violation}");
        return true;
    }
}
