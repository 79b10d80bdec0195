using Torc.Commands.Keys;
using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Protocols.Resp;

namespace Torc.Commands.Search;

/// <summary>
/// Wraps FLUSHDB or FLUSHALL, and drops all indexes if <see cref="IndexOptions.FlushDropsIndexes"/> is set. The indexes
/// are dropped first, so that a user who may not drop them gets an error before any key is deleted. If a change feed
/// prevents the flush, the command fails before either step.
/// </summary>
internal sealed class FlushWithIndexes(CommandPlan flush) : CommandPlan
{
    private RemoveAllIndexes? _removal;

    private CommandPlan Current => _removal is { IsDone: false } ? _removal : flush;

    public override void Start(PlanContext context)
    {
        if (KeyspaceCommands.FindObstacle(context) is { } obstacle)
        {
            context.Reply.Error(obstacle);
            context.Finish();
            return;
        }
        bool isIndexed = context.Call.Spec.Name == "flushall" || context.Call.Keyspace == IndexCatalog.Keyspace;
        if (context.Session.Node.Options.Search.FlushDropsIndexes && isIndexed
            && !NamedIndex.CatalogOf(context.Session).IsEmpty)
            _removal = new RemoveAllIndexes(flush);
        Current.Start(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
        Current.OnReply(context, part, reply);

    private sealed class RemoveAllIndexes(CommandPlan next) : IndexChange
    {
        public bool IsDone { get; private set; }

        protected override bool TryPrepare(PlanContext context) => true;

        protected override IndexCatalog Apply(IndexCatalog catalog, ulong epoch) => IndexCatalog.Empty;

        protected override IEnumerable<PrefixRight> RightsNeeded(IndexCatalog catalog) =>
            catalog.Indexes.Values.SelectMany(static index => RightsToChange(index.Definition));

        protected override void OnDone(PlanContext context) => IsDone = true;

        protected override void Finish(PlanContext context)
        {
            if (IsDone)
                next.Start(context);
            else
                context.Finish();
        }
    }
}
