using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.BlockingPops;

/// <summary>A simulated client that either pushes to lists or pops from them with BLPOP and BRPOP.</summary>
internal sealed class ListClient(CallerContext context, WaitWorkload workload, List<ListCall> calls, int index, SeededRandom random, Func<int, bool> isDropped)
{
    private const long TimeoutMicros = 12_000_000, ShortTimeoutMicros = 700_000;
    private const double LeaveChance = 0.05;
    private const int WaitMsMax = 4_000;
    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private int _planned;
    private bool _stopped;

    public bool IsBusy => _caller.IsBusy;

    public void Start() => Pause();

    public void Stop() => _stopped = true;

    private void Pause() => _caller.After(1 + (long)random.Exponential(workload.PauseMeanMicros), () =>
    {
        if (!_stopped)
            _caller.Connect(TimeoutMicros, Begin);
    });

    private void Begin()
    {
        int number = _planned++;
        if (_stopped)
            return;
        if (isDropped(number))
            Pause();
        else if (index % 2 == 0)
            Pop();
        else
            Push();
    }

    private void Push()
    {
        string element = string.Create(CultureInfo.InvariantCulture, $"e{calls.Count}");
        var call = new ListCall(index, [ListAt(random.Below(workload.Lists))], context.Queue.NowMicros) { Pushed = element };
        Send(call, [random.Chance(0.8) ? "RPUSH" : "LPUSH", call.Lists[0], element]);
    }

    private void Pop()
    {
        int first = random.Below(workload.Lists);
        string[] lists = [.. Enumerable.Range(first, 1 + random.Below(workload.Lists)).Select(list => ListAt(list % workload.Lists))];
        var call = new ListCall(index, lists, context.Queue.NowMicros);
        Send(call, [random.Chance(0.5) ? "BLPOP" : "BRPOP", .. lists, (random.Between(10, WaitMsMax) / 1000.0).ToString(CultureInfo.InvariantCulture)]);
    }

    private void Send(ListCall call, string[] command)
    {
        calls.Add(call);
        // Some clients disconnect while they are blocked, to check that no element is delivered to them afterward.
        _caller.Call([command], random.Chance(LeaveChance) ? ShortTimeoutMicros : TimeoutMicros, replies =>
        {
            if (!ListReplies.TryComplete(call, replies?[0], context.Queue.NowMicros))
                context.ReportBadReply($"{call} was answered {replies![0]}");
            Pause();
        });
    }

    private static string ListAt(int list) => string.Create(CultureInfo.InvariantCulture, $"q{list}");
}

/// <summary>Translates replies into the outcomes of list calls.</summary>
internal static class ListReplies
{
    /// <summary>Records a call's outcome. Returns false if the reply is not valid for the command.</summary>
    /// <param name="call">The call to complete.</param>
    /// <param name="reply">The reply, or null if none arrived.</param>
    /// <param name="nowMicros">The time at which the reply arrived.</param>
    public static bool TryComplete(ListCall call, RespValue? reply, long nowMicros)
    {
        string errorCode = reply is { IsError: true } ? reply.Text.Split(' ')[0] : "";
        if (reply is null || errorCode == "TIMEOUT")
        {
            call.Outcome = OperationOutcome.Unknown;
            return true;
        }
        call.AnsweredMicros = nowMicros;
        call.Outcome = ReplyReading.IsRefused(reply) ? OperationOutcome.Refused : reply.IsNull ? OperationOutcome.NotApplied : OperationOutcome.Done;
        if (reply is { Kind: RespKind.Array, Items.Count: 2 })
            call.Taken = (reply.Items[0].Text, reply.Items[1].Text);
        return call.Outcome != OperationOutcome.Done || (call.Pushed is null ? call.Taken is not null : reply.Kind == RespKind.Integer);
    }
}
