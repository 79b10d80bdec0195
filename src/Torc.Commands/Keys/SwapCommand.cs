using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// SWAPDB: exchanges the numbers of two databases in the cluster map (<see cref="DatabaseMapping"/>), which requires
/// consensus but moves no keys.
/// </summary>
internal static class SwapCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "swapdb", Arity = 3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), Check = Check, MinClusterLevel = ClusterLevel.SwappedDatabases,
            Traits = CommandTraits.Audited, Databases = DatabaseNeeds.InArguments(1, 2),
            Flags = CommandFlags.Write | CommandFlags.Fast | CommandFlags.NoScript, Categories = CategoryNames.KeyspaceSwap, Group = "server", Since = "4.0.0",
            Syntax = "index1 index2", Complexity = "O(1)",
            Summary = "Exchanges the numbers of two databases across the whole cluster, without moving any keys. It "
                + "needs a majority of the voters, and returns after every running node has applied the change. After "
                + "a TIMEOUT, the change may still take effect.",
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        if (request.Session is { IsClusterClient: true })
            reply.Error("ERR SWAPDB is not allowed in cluster mode"u8);
        else if (!ArgumentText.TryInteger(request.Arguments[1], out _))
            reply.Error("ERR invalid first DB index"u8);
        else if (!ArgumentText.TryInteger(request.Arguments[2], out _))
            reply.Error("ERR invalid second DB index"u8);
        else if (!ArgumentText.TryKeyspace(request.Arguments[1], out _, out ReadOnlySpan<byte> error)
            || !ArgumentText.TryKeyspace(request.Arguments[2], out _, out error))
            reply.Error(error);
        else
            return true;
        return false;
    }

    private sealed class Plan() : MapPlan("the database numbers")
    {
        public override void Start(PlanContext context)
        {
            byte one = (byte)ArgumentText.Integer(context.Arguments[1]), other = (byte)ArgumentText.Integer(context.Arguments[2]);
            IReadOnlyList<KeyspaceSettings> keyspaces = context.Session.View.Map!.Keyspaces;
            var swap = new OperatorRequest.SwapKeyspaces(one, other);
            string? obstacle = swap.FindFeedObstacle(context.Session.View.Map!);
            if (one != other && obstacle is null && keyspaces[one].Policy == keyspaces[other].Policy)
            {
                Submit(context, swap);
                return;
            }
            if (one == other)
                context.Reply.Ok();
            else if (obstacle is not null)
                context.Reply.LimitError($"ERR {obstacle}");
            else
                context.Reply.LimitError("ERR these databases have different conflict policies, so they cannot be "u8
                    + "swapped; see TORC.CLUSTER POLICY"u8);
            context.Finish();
        }
    }
}
