using System.Globalization;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// TORC.REPAIR: runs anti-entropy for this node's partitions immediately and as fast as the limits allow, instead of
/// one pair of replicas at a time. Repair only pulls data, so <c>torc repair</c> sends it to every node.
/// </summary>
internal static class RepairCommand
{
    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Stale;

    private static readonly string[] Help =
    [
        "START [partition ...]", "    Compare this node's partitions (all, or those named) with their other replicas "
            + "and fetch missing writes.",
        "STATUS", "    Show the progress of the repair, and the totals since this node started.",
        "HASHES",
        "    Show a recent hash of each partition on this node. Replicas with the same data have the same hash.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "torc.repair", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Administration, Group = "server",
            Syntax = "<subcommand> [argument ...]", Summary = "Groups the subcommands for anti-entropy repair.",
            Subcommands =
            [
                Make("start", -2, OnStart, "[partition ...]",
                    "Starts comparing this node's partitions with their other replicas, and fetches the writes that "
                        + "this node is missing."),
                Make("status", 2, OnStatus, "",
                    "Reports the progress of the repair, and the totals since this node started."),
                Make("roots", 2, OnMerkleRoots, "",
                    "Returns a hash of each partition on this node. Replicas with the same data have the same hash.")
                    with
                {
                    PreferredName = "torc.repair|hashes",
                },
                HelpCommand.Make("torc.repair", "", CategoryNames.Administration, Help, "server"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "torc.repair|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = Flags,
        Categories = CategoryNames.Administration,
        Group = "server",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnStart(in SessionContext context)
    {
        if (context.View.Membership >= MembershipState.Removed) // this node was removed, replaced or declared lost
        {
            context.Reply.Error(context.View.NotMemberError!);
            return;
        }
        if (context.View.Map is not { } map)
        {
            context.Reply.Error("CLUSTERDOWN the cluster is not formed yet: Torc is waiting for its first nodes"u8);
            return;
        }
        if (!TryParsePartitions(context.Arguments, map, out bool[]? chosen))
        {
            context.Reply.Error($"ERR the partition must be a number from 0 to {map.PartitionCount - 1}; torc ring "
                + "--partitions lists the partitions");
            return;
        }
        bool isStarted = true;
        foreach (Shard shard in context.Session.Node.Shards)
            isStarted &= shard.Repairs.TryRequest(chosen);
        if (isStarted)
            context.Reply.Ok();
        else
            context.Reply.Error(
                "BUSY a repair is already running on this node; check its progress with TORC.REPAIR STATUS"u8);
    }

    private static bool TryParsePartitions(CommandBuffer arguments, ClusterMap map, out bool[]? chosen)
    {
        chosen = arguments.Count > 2 ? new bool[map.PartitionCount] : null;
        for (int i = 2; i < arguments.Count; i++)
        {
            if (!ArgumentText.TryInteger(arguments[i], out long partition) || partition < 0 || partition >= map.PartitionCount)
                return false;
            chosen![partition] = true;
        }
        return true;
    }

    private static void OnStatus(in SessionContext context)
    {
        (string Name, long Value)[] figures = RepairFigures.Of(context.Session.Node).NamedValues;
        context.Reply.MapHeader(figures.Length, context.Request.Protocol);
        foreach ((string name, long value) in figures)
        {
            context.Reply.Bulk(name);
            context.Reply.Integer(value);
        }
    }

    private static void OnMerkleRoots(in SessionContext context)
    {
        TorcNode node = context.Session.Node;
        var roots = new List<(int Partition, ulong Root)>();
        for (int partition = 0; partition < node.PartitionCount; partition++)
        {
            if (node.Shards[node.ShardOf(partition)].Repairs.TryGetRoot(partition, out ulong root))
                roots.Add((partition, root));
        }
        context.Reply.ArrayHeader(roots.Count);
        foreach ((int partition, ulong root) in roots)
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Integer(partition);
            context.Reply.Bulk(root.ToString("x16", CultureInfo.InvariantCulture));
        }
    }
}
