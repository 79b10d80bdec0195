using System.Diagnostics.CodeAnalysis;
using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// FT.DROPINDEX. With DD, the documents are deleted first, so that repeating the command after an error finishes the
/// work.
/// </summary>
internal sealed class DropPlan() : QueryPlan(CreateAllKeysQuery)
{
    private const int DeletesAtOnceMax = 256, PartitionsAtOnceMax = 8;

    private RemoveIndex? _removal;
    private bool _isDeleting;
    private int _firstRequestOfPhase, _issued, _answered;

    protected override KeyRights RequiredRights => KeyRights.Both;

    public static bool CreateAllKeysQuery(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? query, [NotNullWhen(false)] out string? error)
    {
        (query, error) = (new KeysQuery(Query.All(definition)), null);
        return true;
    }

    /// <summary>
    /// By default, FT.DROPINDEX keeps the documents and FT.DROP deletes them. DD and KEEPDOCS override that, and the
    /// empty argument that some clients send is ignored.
    /// </summary>
    public override void Start(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        bool isLegacyDrop = context.Call.Spec.Name == "ft.drop", isPlain = arguments.Count == 2 || (arguments.Count == 3 && arguments[2].IsEmpty);
        if (isPlain ? !isLegacyDrop : arguments.Count == 3 && arguments[2].Is("KEEPDOCS"u8))
            Remove(context);
        else if (isPlain || (arguments.Count == 3 && arguments[2].Is("DD"u8)))
            base.Start(context);
        else
            Fail(context, $"ERR expected {(isLegacyDrop ? "KEEPDOCS" : "DD")} or nothing after the index name");
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstRequestOfPhase)
            return;
        if (_removal is not null)
        {
            _removal.OnReply(context, part, reply);
        }
        else if (!_isDeleting)
        {
            base.OnReply(context, part, reply);
        }
        else if (ReplyReader.IsError(reply))
        {
            Fail(context, ReplyReader.ErrorText(reply).Text());
        }
        else
        {
            _answered++;
            Delete(context);
        }
    }

    protected override GatherOptions AdjustOptions(GatherOptions options) => options with { PartitionsMax = PartitionsAtOnceMax, ComparesReplicasFirst = true };

    protected override void OnGathered(PlanContext context)
    {
        (_isDeleting, _firstRequestOfPhase) = (true, context.IssuedCount);
        Delete(context);
    }

    private void Delete(PlanContext context)
    {
        var keys = ((KeysPartial)Merged).Keys;
        for (; _issued < keys.Count && _issued - _answered < DeletesAtOnceMax; _issued++)
        {
            Request request = context.NewRequest("del");
            request.Keyspace = IndexCatalog.Keyspace;
            request.Arguments.Add(keys[_issued].Key);
            context.Issue(request);
        }
        if (_answered == keys.Count)
            Remove(context);
    }

    private void Remove(PlanContext context)
    {
        (_removal, _firstRequestOfPhase) = (new RemoveIndex(), context.IssuedCount);
        _removal.Start(context);
    }
}
