using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Scripts;

/// <summary>
/// The action of a FUNCTION subcommand on the current libraries. It either finishes the plan, or issues writes whose
/// last reply finishes it.
/// </summary>
internal delegate void FunctionStep(PlanContext context, FunctionTable functions);

/// <summary>Reads the libraries, and then runs a read-only FUNCTION subcommand on them.</summary>
internal sealed class FunctionReadPlan(FunctionStep step) : CommandPlan
{
    private ScriptLookup? _lookup;

    public override void Start(PlanContext context) =>
        _lookup = new ScriptLookup(context, InternalCommands.ReadRow, ScriptStore.FunctionsKey);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!ReplyReader.IsError(reply))
        {
            step(context, ScriptStore.CacheFunctions(context.Session.Node.Scripts, reply));
        }
        else if (!_lookup!.TryAgain(context, reply))
        {
            context.Reply.Write(reply);
            context.Finish();
        }
    }
}

/// <summary>
/// Reads the libraries, runs a FUNCTION subcommand that modifies them, and refreshes this node's cache before it
/// replies. The refresh matters because CLIENT PAUSE uses the cache to decide whether a function may write.
/// </summary>
internal sealed class FunctionPlan(FunctionStep step) : CommandPlan
{
    private Phase _phase;

    private enum Phase
    {
        Reading,
        Changing,
        Propagating,
        Rereading,
    }

    public override void Start(PlanContext context) => ScriptStore.Issue(context, InternalCommands.ReadRow, ScriptStore.FunctionsKey);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_phase == Phase.Propagating)
        {
            _phase = Phase.Rereading;
            Start(context);
        }
        else if (_phase == Phase.Rereading)
        {
            if (!ReplyReader.IsError(reply))
                ScriptStore.CacheFunctions(context.Session.Node.Scripts, reply);
            context.Finish();
        }
        else if (ReplyReader.IsError(reply))
        {
            context.Reply.Clear();
            context.Reply.Write(reply);
            context.Finish();
        }
        else if (_phase == Phase.Reading)
        {
            _phase = Phase.Changing;
            step(context, ScriptStore.CacheFunctions(context.Session.Node.Scripts, reply));
        }
        else if (context.Outstanding == 0 && ScriptStore.AllowsLocalQuorumReads(context))
        {
            _phase = Phase.Propagating;
            ScriptStore.PropagateToDataCenters(context, ScriptStore.FunctionsKey);
        }
        else if (context.Outstanding == 0)
        {
            _phase = Phase.Rereading;
            Start(context);
        }
    }
}
