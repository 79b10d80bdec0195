using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// A plan (a multi-request command, such as MGET) that issues one request per key, in a single phase. It can overlap
/// with the connection's other commands only if it issues all its requests at once, because a later command could
/// overtake a request that is not issued yet. With too many keys for that, it is exclusive and runs alone.
/// </summary>
internal abstract class KeysPlan : PartsPlan
{
    public sealed override bool IsExclusive(CommandBuffer arguments) => CountKeys(arguments) > PartsOutstandingMax;

    public override void Start(PlanContext context) => Begin(context, CountKeys(context.Arguments));

    protected abstract int CountKeys(CommandBuffer arguments);
}
