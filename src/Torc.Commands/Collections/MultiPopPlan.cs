using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>LMPOP, ZMPOP and the blocking pops: tries each key in order until one returns elements.</summary>
/// <param name="command">
/// Chooses the single-key pop command, such as LPOP, from the arguments. It must accept a count.
/// </param>
/// <param name="hasScores">Whether each element is returned with its score.</param>
/// <param name="countAt">The index of the numkeys argument.</param>
internal sealed class MultiPopPlan(Func<CommandBuffer, string> command, bool hasScores, int countAt = 1) : CommandPlan
{
    private int _key = countAt + 1;

    /// <summary>
    /// Validates <c>numkeys key … direction [COUNT count]</c>, given the two valid direction keywords.
    /// </summary>
    public static bool CheckArguments(Request request, ReadOnlySpan<byte> front, ReadOnlySpan<byte> back, ByteWriter reply, int countAt = 1)
    {
        if (!NumKeysArguments.Check(request, countAt, reply, reportsSyntaxError: true))
            return false;
        CommandBuffer arguments = request.Arguments;
        int at = DirectionAt(arguments, countAt);
        bool isValid = at < arguments.Count && (arguments[at].Is(front) || arguments[at].Is(back))
            && (at + 1 == arguments.Count || (at + 3 == arguments.Count && arguments[at + 1].Is("COUNT"u8)));
        if (!isValid)
            reply.Error(CommandErrors.Syntax);
        else if (at + 3 == arguments.Count && !(ArgumentText.TryInteger(arguments[at + 2], out long count) && count > 0))
            reply.Error("ERR count should be greater than 0"u8);
        else
            return true;
        return false;
    }

    /// <summary>Returns the index of the direction keyword, such as LEFT or MIN, which follows the keys.</summary>
    public static int DirectionAt(CommandBuffer arguments, int countAt = 1) => countAt + 1 + (int)ArgumentText.Integer(arguments[countAt]);

    public override void Start(PlanContext context) => IssuePop(context);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        bool isEmpty = ReplyReader.IsNull(reply) || reply.SequenceEqual("*0\r\n"u8);
        if (isEmpty && ++_key < DirectionAt(context.Arguments, countAt))
        {
            IssuePop(context);
            return;
        }
        if (ReplyReader.IsError(reply))
            context.Reply.Write(reply);
        else if (isEmpty)
            context.Reply.NullArray(context.Call.Protocol);
        else
            Answer(context, reply);
        context.Finish();
    }

    private void Answer(PlanContext context, ReadOnlySpan<byte> reply)
    {
        context.Reply.ArrayHeader(2);
        context.Reply.Bulk(context.Arguments[_key]);
        if (!hasScores)
        {
            context.Reply.Write(reply);
            return;
        }
        var pairs = new ReplyReader(reply);
        int count = pairs.ArrayHeader() / 2;
        context.Reply.ArrayHeader(count);
        for (int i = 0; i < count; i++)
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Bulk(pairs.Bulk());
            Check.That(RespDouble.TryParse(pairs.Bulk(), out double score));
            context.Reply.Double(score, context.Call.Protocol);
        }
    }

    private void IssuePop(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        int at = DirectionAt(arguments, countAt);
        Request request = context.NewRequest(command(arguments));
        request.Protocol = RespProtocol.Resp2; // RESP2 returns scores as strings, which Answer parses
        request.Arguments.Add(arguments[_key]);
        request.Arguments.Add(at + 3 == arguments.Count ? arguments[at + 2] : "1"u8);
        context.Issue(request);
    }
}
