using System.Text;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Streaming;

/// <summary>The long part of a command, written as an iterator that yields whenever it has to wait.</summary>
/// <param name="steps">Runs the iterator, and receives its reply or its write.</param>
/// <param name="parts">What the command has read so far (<see cref="Handover"/>).</param>
internal delegate IEnumerable<PlanStep> LongCommand(PlanSteps steps, IReadOnlyList<byte[]> parts);

/// <summary>What a <see cref="LongCommand"/> waits for. The default value continues at once.</summary>
/// <param name="Substeps">Another iterator, which runs to its end.</param>
/// <param name="Condition">A condition, which is checked again after each reply.</param>
internal readonly record struct PlanStep(IEnumerable<PlanStep>? Substeps, Func<bool>? Condition)
{
    public static PlanStep Run(IEnumerable<PlanStep> substeps) => new(substeps, null);

    public static PlanStep Until(Func<bool> condition) => new(null, condition);
}

/// <summary>
/// Runs a <see cref="LongCommand"/> on the client's node, and passes the replies of its requests to their callbacks.
/// The first failure ends the command.
/// </summary>
internal sealed class PlanSteps
{
    /// <summary>The number of heartbeats in one operation timeout.</summary>
    private const int HeartbeatsPerTimeout = 4;

    private readonly Stack<IEnumerator<PlanStep>> _iterators = new();
    private readonly Dictionary<int, Action<ReadOnlySpan<byte>>?> _callbacks = []; // by part number
    private Func<bool>? _condition;
    private bool _isHeartbeatPending;
    private bool _isWorking; // another thread may be reading the command's arguments, so the command must not end
    private bool _wasHeartbeatRefused;

    public PlanSteps(PlanContext context, LongCommand command, IReadOnlyList<byte[]> parts)
    {
        Context = context;
        Output = new ReplyOutput(this);
        _iterators.Push(command(this, parts).GetEnumerator());
    }

    /// <summary>Raised regularly while the command waits, so that it can renew what it keeps on other nodes.</summary>
    public event Action? Heartbeat;

    public event Action? Ended;

    public PlanContext Context { get; }

    public NodeOptions Options => Context.Session.Node.Options;

    /// <summary>The size of the intermediate results that one stage of the command may keep in memory.</summary>
    public long MemoryBytes => Math.Max(Options.Paging.CommandBytesMin, Options.StreamedReplyBytesMin);

    public ReplyOutput Output { get; }

    /// <summary>The write that the command has prepared, which is committed after its last step.</summary>
    public PreparedWrite? Write { get; set; }

    public bool IsDone { get; private set; }

    /// <summary>The text of the error that has ended the command, or null.</summary>
    public byte[]? Error { get; private set; }

    /// <summary>Runs the command until it has to wait.</summary>
    public void Resume()
    {
        while (!IsDone && _condition?.Invoke() != false)
        {
            _condition = null;
            if (!_iterators.TryPeek(out IEnumerator<PlanStep>? steps))
                Stop();
            else if (!steps.MoveNext())
                _iterators.Pop();
            else if (steps.Current.Substeps is { } substeps)
                _iterators.Push(substeps.GetEnumerator());
            else
                _condition = steps.Current.Condition;
        }
        if (IsDone || _isHeartbeatPending || (_isWorking && _wasHeartbeatRefused))
            return;
        _isHeartbeatPending = true;
        Expect(IssueTick(Options.OperationTimeoutMs / HeartbeatsPerTimeout), OnHeartbeat);
    }

    /// <summary>Returns false if the reply is not for one of these steps. Call <see cref="Resume"/> next.</summary>
    public bool TryTakeReply(int part, ReadOnlySpan<byte> reply)
    {
        if (!_callbacks.Remove(part, out Action<ReadOnlySpan<byte>>? callback))
            return false;
        if (!IsDone)
            callback?.Invoke(reply);
        return true;
    }

    /// <summary>Registers a request that the command has issued, without waiting for it.</summary>
    public void Expect(int part, Action<ReadOnlySpan<byte>>? onReply = null) => _callbacks.Add(part, onReply);

    /// <summary>Waits for the reply to a request that the command has issued.</summary>
    public PlanStep Await(int part, Action<ReadOnlySpan<byte>> onReply)
    {
        Expect(part, onReply);
        return PlanStep.Until(() => !_callbacks.ContainsKey(part));
    }

    /// <summary>Lets the node serve other clients, and runs the work, if any, on another thread meanwhile.</summary>
    public PlanStep Yield(Action? work = null)
    {
        _isWorking = work is not null;
        return Await(TaskCommand.Pause(Context, work), reply =>
        {
            _isWorking = false;
            Succeeds(reply);
        });
    }

    /// <summary>Waits for the next tick.</summary>
    public PlanStep Sleep() => Await(IssueTick(ms: 0), reply => Succeeds(reply));

    /// <summary>Returns false, and fails the command, if a reply is an error.</summary>
    public bool Succeeds(ReadOnlySpan<byte> reply)
    {
        if (!ReplyReader.IsError(reply))
            return true;
        Fail(ReplyReader.ErrorText(reply));
        return false;
    }

    /// <summary>Ends the command with an error. An iterator yields the result, and is not resumed.</summary>
    public PlanStep Fail(ReadOnlySpan<byte> error)
    {
        Error ??= error.ToArray();
        return Stop();
    }

    /// <inheritdoc cref="Fail(ReadOnlySpan{byte})"/>
    public PlanStep Fail(string error) => Fail(Encoding.UTF8.GetBytes(error));

    /// <summary>Ends the command without an error.</summary>
    public PlanStep Stop()
    {
        if (IsDone)
            return default;
        IsDone = true;
        Ended?.Invoke();
        return default;
    }

    private int IssueTick(int ms)
    {
        Request tick = Context.NewRequest(InternalCommands.AwaitTick);
        NumberArgument.Add(tick.Arguments, (ulong)ms);
        return Context.IssueToPartition(tick, 0);
    }

    private void OnHeartbeat(ReadOnlySpan<byte> reply)
    {
        _isHeartbeatPending = false;
        _wasHeartbeatRefused = ReplyReader.IsError(reply);
        if (_isWorking ? !_wasHeartbeatRefused : Succeeds(reply))
            Heartbeat?.Invoke();
    }
}
