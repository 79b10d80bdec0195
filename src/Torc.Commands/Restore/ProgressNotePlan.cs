using Torc.Commands.Scripts;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// Reads or writes a note in which a command-line tool records that its work is unfinished. The note is a string in the
/// system database, so it outlives the tool, and no flush, SWAPDB or eviction removes it.
/// </summary>
/// <param name="key">The note's key. A subcommand without an argument reads it, and one with a text writes it.</param>
internal sealed class ProgressNotePlan(byte[] key) : CommandPlan
{
    private const int TextBytesMax = 1_024;

    public override void Start(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        // ScriptStore.Issue runs a command on the system database, where scripts are stored too.
        if (arguments.Count == 2)
        {
            ScriptStore.Issue(context, "get", key);
        }
        else if (arguments.Count == 3 && arguments[2].Length <= TextBytesMax)
        {
            ScriptStore.Issue(context, "set", key, arguments[2].ToArray());
        }
        else
        {
            context.Reply.Error($"ERR the note must be a single argument of at most {TextBytesMax} bytes");
            context.Finish();
        }
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsNull(reply))
            context.Reply.Bulk(""u8);
        else
            context.Reply.Write(reply);
        context.Finish();
    }
}
