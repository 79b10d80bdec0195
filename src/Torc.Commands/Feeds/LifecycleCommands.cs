using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds.Lifecycle;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>
/// The internal commands with which <see cref="FeedLifecycle"/> starts and drops change feeds. They are sent by the
/// driver, which is the node in charge of that work. An outbox is a hidden list of one key's changes that have not
/// reached the feed's stream yet.
/// </summary>
internal static class LifecycleCommands
{
    private const int ScanBudgetRecords = 1_000;

    public static IEnumerable<CommandSpec> Specs =>
    [
        MakeStreamCommand(StartTask.OpenCommand, OnOpen, "Creates a stream of a starting feed."),
        MakeStreamCommand(DropTask.CloseCommand, OnClose, "Deletes a stream of a dropped feed, and returns its latest time."),
        new()
        {
            Name = KeyWalkTask.ScanCommand, Arity = 5, Kind = CommandKind.Plan,
            MakePlan = static () => new OneRequest(Scan), Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
            Syntax = "database partition from pattern", Summary = "Lists a range of one partition's keys.",
        },
        new()
        {
            Name = DropTask.PurgeCommand, Arity = 3, Kind = CommandKind.Plan,
            MakePlan = static () => new OneRequest(Purge), Flags = CommandFlags.Internal | CommandFlags.Write,
            Syntax = "outbox feed-id", Summary = "Deletes an outbox of a dropped feed.",
        },
    ];

    /// <summary>
    /// Builds the spec of a command on a feed's stream. NoMulti keeps it out of transactions, so that its handler runs
    /// at the coordinator.
    /// </summary>
    private static CommandSpec MakeStreamCommand(string name, WriteHandler handler, string summary) => new()
    {
        Name = name,
        Arity = 3,
        Kind = CommandKind.ReadModifyWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.NoMulti,
        Keys = KeyPositions.One,
        Syntax = "key feed-id",
        Summary = summary,
        OnWrite = handler,
    };

    private static void OnOpen(ref WriteContext context)
    {
        if (FindFeed(context, FeedState.Starting) is not { } feed)
            return;
        if (LastMsOf(context) < feed.StartMs)
        {
            using var stream = new StreamBuilder();
            var start = new StreamId((ulong)feed.StartMs, 0);
            stream.Pack(context.SetValue(RowKind.Stream, expiryMs: 0), start, removedId: StreamId.Zero, added: 0);
        }
        context.Reply.Integer(feed.StartMs);
    }

    /// <summary>
    /// Deletes the stream, and replies with an upper bound on the time of its last entry. If an earlier driver has
    /// already deleted the stream, the write's timestamp serves as the bound.
    /// </summary>
    private static void OnClose(ref WriteContext context)
    {
        if (FindFeed(context, FeedState.Dropping) is null)
            return;
        context.Reply.Integer(Math.Max(LastMsOf(context), (long)(context.Stamp.Stamp >> Version.CounterBits)));
        if (context.IsLive)
            context.Delete();
    }

    /// <summary>
    /// Finds the feed by ID, or writes an error if it is not in the expected state. This stops an outdated driver from
    /// deleting the stream of a later feed with the same name. If the coordinator's map is outdated too, the replicas
    /// reject its epoch.
    /// </summary>
    private static FeedDefinition? FindFeed(in WriteContext context, FeedState state)
    {
        if (context.Feeds.Find(NumberArgument.At(context.Arguments, 2)) is { } feed && feed.State == state)
            return feed;
        context.Reply.Error("TRYAGAIN the stream's coordinator has another cluster map"u8);
        return null;
    }

    private static long LastMsOf(in WriteContext context) =>
        context.IsLive && context.Row.Kind == RowKind.Stream ? (long)new StreamView(context.Row).LastId.Ms : 0;

    private static void Scan(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        Request request = context.NewRequest(InternalCommands.Scan);
        request.Keyspace = (byte)NumberArgument.At(arguments, 1);
        request.Arguments.Add(arguments[3]);
        NumberArgument.Add(request.Arguments, ScanBudgetRecords);
        request.Arguments.Add(default); // keys of any type
        request.Arguments.Add(arguments[4]);
        context.IssueToPartition(request, (int)NumberArgument.At(arguments, 2));
    }

    private static void Purge(PlanContext context)
    {
        Request request = context.NewRequest("del");
        request.Keyspace = FeedKeys.OutboxKeyspace;
        request.Arguments.Add(context.Arguments[1]);
        context.Issue(request);
    }

    /// <summary>Issues a request that a session cannot address by itself, and passes on its reply.</summary>
    private sealed class OneRequest(Action<PlanContext> issue) : CommandPlan
    {
        public override void Start(PlanContext context) => issue(context);

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            context.Reply.Write(reply);
            context.Finish();
        }
    }
}
