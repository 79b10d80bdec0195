using Torc.Node;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.MapReduce;

/// <summary>
/// <c>TORC.MAPREDUCE RUN</c> on the receiving node: gathers the partial results of <see cref="MapJob"/>, combines them
/// and reduces them. A reply is passed on only after the script has consumed the previous one, and each shard runs one
/// task at a time, so at most one partial result per shard waits, however slow the script is. The script runs outside
/// the event loop, because one library call, such as cjson.encode, may take seconds.
/// </summary>
internal sealed class MapReducePlan : CommandPlan
{
    /// <summary>
    /// The maximum number of partitions per shard task. It bounds the work that is lost when a node fails, and sets the
    /// granularity of progress reports.
    /// </summary>
    private const int PartitionsMax = 4;

    private readonly Queue<(int Part, byte[] Reply)> _answers = [];
    private MapReduceCall _call = null!;
    private MapReduceMachine _machine = null!;
    private MapReduceProgress? _progress;
    private ScatterGatherQuery? _gather;
    // Written by the script's thread, and read after the request numbered _pausePart has completed.
    private MapReduceStep _step;
    private bool _needsInput;
    private int _pausePart = -1, _tickPart = -1; // request numbers of the pending script step and timer tick, or -1

    public override bool CancelsOnDisconnect => true;

    public override void Start(PlanContext context)
    {
        TorcNode node = context.Session.Node;
        if (!MapReduceCall.TryRead(context.Arguments, node.Options, out MapReduceCall? call, out string? error)
            || !call.TryCreateInterpreter(context.Call.Protocol, (int)context.Session.Random.Next(), out MapReduceMachine? machine, out error))
        {
            End(context, error);
            return;
        }
        (_call, _machine) = (call, machine);
        if (!context.Session.Login.TryAuthorizePrefix(context.Call, call.Prefix, KeyRights.Read, context.Reply))
            context.Finish();
        else if ((_progress = node.MapReduces.TryBegin(context.Session, call)) is null)
            End(context, $"BUSY this node is already running the maximum of {MapReduceTable.RunningMax} map-reduce "
                + "jobs; try again when one has finished");
        else
            Advance(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        bool hasStepped = part == _pausePart;
        if (hasStepped)
            _pausePart = -1;
        else if (part == _tickPart)
            _tickPart = -1;
        else
            _answers.Enqueue((part, reply.ToArray()));
        if (_progress!.IsCancelled)
            End(context, "ERR the map-reduce job was canceled");
        else if (_progress.ElapsedMs(context.Session.Now) >= _call.TimeoutMs)
            End(context, ScatterGatherQuery.TimeoutError(_call.TimeoutMs, _call.TimeoutSource));
        else if (hasStepped && ReplyReader.IsError(reply))
            End(context, ReplyReader.ErrorText(reply).Text());
        else if (hasStepped)
            OnStepped(context);
        else
            Advance(context);
    }

    public override void OnClosed(PlanContext context) => Release(context);

    private void Advance(PlanContext context)
    {
        if (_needsInput)
            Feed(context);
        if (_gather?.Error is { } error)
            End(context, error);
        else if (!_needsInput && _pausePart < 0)
            _pausePart = TaskCommand.Pause(context, () => _step = _machine.Step());

        // Wake up on every tick to check for a timeout, or a cancellation from another connection, because no other
        // reply may arrive for a long time.
        if (!context.Finished && _tickPart < 0)
            _tickPart = context.IssueToPartition(context.NewRequest(InternalCommands.AwaitTick), 0);
    }

    /// <summary>
    /// Passes the next partial result to the script. The query starts on the first call, so other nodes are contacted
    /// only after the script has returned its map and reduce functions.
    /// </summary>
    private void Feed(PlanContext context)
    {
        if (_gather is null)
        {
            _gather = new ScatterGatherQuery(context, new GatherOptions(_call.TimeoutMs)
            {
                PartitionsMax = PartitionsMax,
                BalancesAcrossReplicas = true,
                ComparesReplicasFirst = true,
                TimeoutHint = _call.TimeoutSource
            }, OnPartialResult);
            _gather.Start();
        }
        while (_needsInput && _answers.TryDequeue(out (int Part, byte[] Reply) answer))
            _gather.OnReply(answer.Part, answer.Reply);
        if (!_needsInput || !_gather.IsFinished)
            return;
        _machine.EndInput();
        _needsInput = false;
    }

    private void OnPartialResult(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> partial)
    {
        _progress!.Add(partitions.Length, new ByteReader(partial.Span).ReadInt64());
        if (partial.Length <= sizeof(long))
            return;
        _machine.Feed(partial[sizeof(long)..]);
        _needsInput = false;
    }

    private void OnStepped(PlanContext context)
    {
        switch (_step)
        {
            case MapReduceStep.Failed:
                End(context, _call.ErrorOf(_machine));
                break;
            case MapReduceStep.Ended:
                context.Reply.MapHeader(_machine.Pairs, context.Call.Protocol);
                context.Reply.Write(_machine.Output);
                End(context, null);
                break;
            default:
                _needsInput = _step == MapReduceStep.NeedsInput;
                Advance(context);
                break;
        }
    }

    private void End(PlanContext context, string? error)
    {
        Release(context);
        if (error is not null)
            context.Reply.Error(error);
        context.Finish();
    }

    private void Release(PlanContext context)
    {
        _gather?.Cancel();
        if (_progress is not null)
            context.Session.Node.MapReduces.End(_progress);
    }
}
