using System.Diagnostics.CodeAnalysis;
using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Queries;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>FT.DEL: looks the key up in the index, and deletes it only if it is there.</summary>
internal sealed class DeleteDocumentPlan() : QueryPlan(TryParse)
{
    private int? _deleteRequest;

    protected override KeyRights RequiredRights => KeyRights.Both;

    public static bool TryParse(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? query, [NotNullWhen(false)] out string? error)
    {
        bool isValid = command.Count == 3 || (command.Count == 4 && command[3].Is("DD"u8));
        query = isValid ? new KeysQuery(Query.OfKeys(definition, command[2].ToArray())) : null;
        error = isValid ? null : "ERR expected DD or nothing after the key";
        return isValid;
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_deleteRequest is null)
        {
            base.OnReply(context, part, reply);
        }
        else if (part == _deleteRequest)
        {
            context.Reply.Write(reply);
            context.Finish();
        }
    }

    protected override void OnGathered(PlanContext context)
    {
        if (((KeysPartial)Merged).Keys.Count == 0)
        {
            context.Reply.Integer(0);
            context.Finish();
            return;
        }
        Request request = context.NewRequest("del");
        request.Keyspace = IndexCatalog.Keyspace;
        request.Arguments.Add(context.Arguments[2]);
        _deleteRequest = context.Issue(request);
    }
}
