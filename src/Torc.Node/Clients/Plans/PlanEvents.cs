using Torc.Node.Clients.Streaming;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Plans;

/// <summary>A keyspace notification for a command that ran as several requests (a <see cref="CommandPlan"/>).</summary>
/// <param name="Name">One of <see cref="KeyEvents"/>.</param>
/// <param name="KeyAt">The index of the key among the command's arguments.</param>
/// <param name="Database">Null for the connection's database.</param>
internal readonly record struct PlanEvent(string Name, int KeyAt, byte? Database = null);

/// <summary>
/// Publishes the keyspace notifications of commands that consist of several requests. The nodes that coordinate the
/// keys cannot do that, because each sees only its own request, and the write of a RENAME looks like any new value. The
/// client's node does it when the plan finishes.
/// </summary>
internal static class PlanEvents
{
    /// <param name="plan">A plan that has finished.</param>
    /// <param name="transaction">The plan's transaction, which collects the notifications until it commits.</param>
    public static void Publish(PlanContext plan, Transaction? transaction = null)
    {
        KeyEventKinds wanted = plan.Session.Node.Broker.WantedEvents;
        if (wanted == KeyEventKinds.None || plan.Call.Spec.EventsOfPlan is not { } eventsOf)
            return;
        ReadOnlySpan<byte> reply = plan.Reply.Written;
        if (ReplyReader.IsError(reply) || reply.SequenceEqual(":0\r\n"u8) || Handover.Is(reply))
            return;
        foreach ((string name, int keyAt, byte? database) in eventsOf(plan.Call))
        {
            byte number = KeyEvents.Find(name);
            if ((KeyEvents.KindOf(number) & wanted) == 0)
                continue;
            ByteWriter records = transaction?.Events ?? plan.Session.Broker.EventWriter();
            KeyEventRecord.Write(records, number, database ?? plan.Call.Keyspace, plan.Arguments[keyAt]);
        }
    }

    /// <summary>
    /// Returns a notification for the command's first key that is named after the command, as for SUNIONSTORE.
    /// </summary>
    public static PlanEvent[] OnFirstKey(Request call) => [new(call.Spec.Name, KeyAt: 1)];

    /// <summary>The index of an option that takes a value, or -1. The last occurrence wins, as in Redis.</summary>
    public static int LastOption(CommandBuffer arguments, ReadOnlySpan<byte> option, int from)
    {
        for (int i = arguments.Count - 2; i >= from; i--)
        {
            if (arguments[i].Is(option))
                return i;
        }
        return -1;
    }
}
