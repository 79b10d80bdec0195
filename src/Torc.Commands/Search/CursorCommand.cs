using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Search;

/// <summary>FT.CURSOR. A cursor is a result that stays on the node that ran the query.</summary>
internal static class CursorCommand
{
    private const int IndexAt = 2, IdAt = 3;

    private static readonly string[] Help = ["READ <index> <cursor> [COUNT <count>]",
        "    Fetch the next rows from a cursor.", "DEL <index> <cursor>",
        "    Close a cursor."];

    public static CommandSpec Spec => SearchCommands.Make("ft.cursor", -2, "<subcommand>",
        "Groups the subcommands for FT.AGGREGATE cursors.") with
    {
        Flags = CommandFlags.None,
        Categories = CategoryNames.Slow,
        Subcommands =
        [
            SearchCommands.Make("ft.cursor|read", -4, "index cursor [COUNT count]",
                "Fetches the next rows of an aggregation, as they were when it ran. Send it to the node that created "
                    + "the cursor.",
                static () => new Plan(reads: true)),
            SearchCommands.Make("ft.cursor|del", 4, "index cursor",
                "Closes a cursor that this node created.", static () => new Plan(reads: false)),
            HelpCommand.Make("ft.cursor", "8.0.0", CategoryNames.Slow, Help, SearchCommands.Group),
        ],
    };

    private sealed class Plan(bool reads) : CommandPlan
    {
        private RowsReply? _rows;

        public override void Start(PlanContext context)
        {
            _rows = Open(context);
            if (_rows is null)
                context.Finish();
            else
                OnReply(context, 0, default);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (!_rows!.TryWrite(context))
                TaskCommand.Pause(context);
        }

        /// <summary>Returns the rows to write, or null if the reply is already complete.</summary>
        private RowsReply? Open(PlanContext context)
        {
            CommandBuffer arguments = context.Arguments;
            long count = 0;
            if (NamedIndex.Find(context.Session, context.Call, context.Reply, IndexAt) is not { } index)
                return null;
            if (!ArgumentText.TryInteger(arguments[IdAt], out long id))
                context.Reply.Error("Bad cursor ID");
            else if (arguments.Count > IdAt + 1
                && !(arguments.Count == IdAt + 3 && arguments[IdAt + 1].Is("COUNT"u8)
                && ArgumentText.TryInteger(arguments[IdAt + 2], out count) && count >= 0))
                context.Reply.Error("ERR expected COUNT and a number of rows after the cursor");
            else if (context.Session.Node.Indexes.Cursors.Take(id, index.CreatedEpoch) is not { } cursor)
                context.Reply.Error(reads
                    ? $"Cursor not found, id: {id}. It was read to the end, timed out, or belongs to another node"
                    : "Cursor does not exist");
            else if (reads)
                return new RowsReply(context, cursor.Result, cursor, count == 0 ? cursor.Count : (int)Math.Min(count, int.MaxValue));
            else
                context.Reply.Ok();
            return null;
        }
    }
}
