using Torc.Core.Cells;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Collections;

internal enum MoveOutcome
{
    Waiting,

    /// <summary>There was nothing to move.</summary>
    Nothing,
    Moved,

    /// <summary>The error is written.</summary>
    Failed,
}

/// <summary>
/// An element that is being moved between two keys. The steps run as a transaction
/// (<see cref="CommandSpec.IsTransaction"/>), so the element is always in one of the keys.
/// </summary>
/// <param name="take">The command that takes it from the first key: with the element, or from an end of a list.</param>
/// <param name="put">The one that puts it into the second.</param>
internal sealed class MovedElement(string take, string put)
{
    private Step _step;
    private byte[]? _element;
    private byte[] _refusal = [];

    private enum Step
    {
        LookOnly,
        LookAtDestination,
        LookForSource,
        Take,
        Put,
    }

    /// <summary>Of a list the one that was taken.</summary>
    public ReadOnlySpan<byte> Element => _element;

    /// <summary>Both keys are one: only whether the element is there is asked.</summary>
    public void LookOnly(PlanContext context, string command, ReadOnlySpan<byte> element)
    {
        _element = element.ToArray();
        Ask(context, Step.LookOnly, command, 1, withElement: true);
    }

    /// <param name="context">Of the command; its first two arguments are the keys.</param>
    /// <param name="kind">The type that both keys must have: a list or a set.</param>
    /// <param name="element">What is to be taken; none for whatever is at the end.</param>
    public void Start(PlanContext context, RowKind kind, ReadOnlySpan<byte> element)
    {
        if (kind == RowKind.Set)
            _element = element.ToArray();
        if (context.IsKnownToHold(context.Arguments[2], kind))
            Ask(context, Step.Take, take, 1, withElement: _element is not null);
        else
            Ask(context, Step.LookAtDestination, kind == RowKind.Set ? "scard" : "llen", 2);
    }

    public MoveOutcome OnReply(PlanContext context, ReadOnlySpan<byte> reply)
    {
        if (_step == Step.LookAtDestination && reply.StartsWith("-WRONGTYPE"u8))
        {
            _refusal = reply.ToArray();
            Ask(context, Step.LookForSource, "exists", 1);
            return MoveOutcome.Waiting;
        }
        if (ReplyReader.IsError(reply))
            return Fail(context, reply);
        switch (_step)
        {
            case Step.LookOnly:
                return ReplyReader.IntegerOf(reply) == 0 ? MoveOutcome.Nothing : MoveOutcome.Moved;
            case Step.LookForSource:
                return ReplyReader.IntegerOf(reply) == 0 ? MoveOutcome.Nothing : Fail(context, _refusal);
            case Step.LookAtDestination:
                Ask(context, Step.Take, take, 1, withElement: _element is not null);
                return MoveOutcome.Waiting;
            case Step.Take when ReplyReader.IsNull(reply) || reply.SequenceEqual(":0\r\n"u8):
                return MoveOutcome.Nothing;
            case Step.Take:
                _element ??= ReplyReader.BulkOf(reply).ToArray();
                Ask(context, Step.Put, put, 2, withElement: true);
                return MoveOutcome.Waiting;
            default:
                return MoveOutcome.Moved;
        }
    }

    private static MoveOutcome Fail(PlanContext context, ReadOnlySpan<byte> error)
    {
        context.Reply.Write(error);
        return MoveOutcome.Failed;
    }

    private void Ask(PlanContext context, Step step, string command, int key, bool withElement = false)
    {
        _step = step;
        Request request = context.NewRequest(command);
        request.Arguments.Add(context.Arguments[key]);
        if (withElement)
            request.Arguments.Add(_element);
        context.Issue(request);
    }
}
