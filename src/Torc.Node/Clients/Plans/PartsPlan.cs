using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// Runs a command that splits into similar parts, such as keys or partitions, with one request each. The parts run in
/// one or more phases, with at most <see cref="PartsOutstandingMax"/> requests in flight at a time.
/// </summary>
/// <remarks>
/// After the first error no more requests are issued. That error becomes the reply when the remaining requests have
/// been answered, unless one of them timed out. If a write succeeded for some parts only, the reply says so and begins
/// with TIMEOUT, because any other error would claim that nothing was applied.
/// </remarks>
internal abstract class PartsPlan : CommandPlan
{
    public const int PartsOutstandingMax = 256;

    private int _count;
    private int _issued;
    private int _answered;
    private int _done;
    private int _earlierParts;
    private byte[]? _error;

    /// <summary>The parts of this phase that were answered without an error.</summary>
    protected int CompletedParts => _done;

    /// <summary>Whether this phase of a write command only reads, so that its failure has changed nothing.</summary>
    protected virtual bool IsReading => false;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        _answered++;
        if (ReplyReader.IsError(reply) && !IsExpectedError(reply))
        {
            // TIMEOUT takes precedence over other errors, because the part that timed out may have been applied.
            if (_error is null || (reply.StartsWith("-TIMEOUT"u8) && !_error.AsSpan().StartsWith("TIMEOUT"u8)))
                _error = ReplyReader.ErrorText(reply).ToArray();
        }
        else
        {
            _done++;
            OnPart(context, part - _earlierParts, reply);
        }
        if (!context.Finished)
            Advance(context);
    }

    /// <summary>Begins a phase of parts 0 to <paramref name="count"/> - 1.</summary>
    protected void Begin(PlanContext context, int count)
    {
        _earlierParts += _issued;
        _count = count;
        _issued = 0;
        _answered = 0;
        _done = 0;
        Advance(context);
    }

    protected abstract void Issue(PlanContext context, int part);

    /// <summary>Called when a part has succeeded. The plan may finish early.</summary>
    protected abstract void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply);

    /// <summary>
    /// Called when every part of the phase has succeeded. It must begin another phase, or write the reply and finish.
    /// </summary>
    protected abstract void OnAllDone(PlanContext context);

    /// <summary>
    /// Whether an error is a normal result that should be passed to <see cref="OnPart"/> instead of failing the
    /// command.
    /// </summary>
    protected virtual bool IsExpectedError(ReadOnlySpan<byte> reply) => false;

    private void Advance(PlanContext context)
    {
        while (_error is null && _issued < _count && _issued - _answered < PartsOutstandingMax)
        {
            _issued++;
            Issue(context, _issued - 1);
        }
        if (_answered < _issued)
            return;
        if (_error is null)
            OnAllDone(context);
        else
            Fail(context, _error);
    }

    private void Fail(PlanContext context, byte[] error)
    {
        bool partly = context.Call.Spec.IsWrite && !IsReading && _done > 0;
        if (partly)
            context.Reply.Error(
                $"TIMEOUT {context.Call.Spec.Name}: only {_done} of {_count} keys or partitions are known to be done; "
                + $"the first error was: {((ReadOnlySpan<byte>)error).Text()}");
        else
            context.Reply.Error(error);
        context.Finish();
    }
}
