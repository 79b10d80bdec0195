using System.Globalization;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Counters;

/// <summary>
/// A client that increments shared counters at LOCAL_QUORUM, and occasionally sets or removes their TTLs.
/// </summary>
internal sealed class CountClient(CallerContext context, CountWorkload workload, Tally[] tallies, int index, SeededRandom random, Func<int, bool> isDropped)
{
    private const long TimeoutMicros = 8_000_000;
    private const int IncrementMax = 100;
    private const double TtlChangeChance = 0.1;

    private readonly Caller _caller = new(context, index, random.Fork("connections")) { Level = ConsistencyLevel.LocalQuorum };
    private int _planned;
    private bool _stopped;

    public bool IsBusy => _caller.IsBusy;

    public void Start() => _caller.After(1 + (long)random.Exponential(workload.PauseMeanMicros), () =>
    {
        if (!_stopped)
            _caller.Connect(TimeoutMicros, Begin);
    });

    public void Stop() => _stopped = true;

    private void Begin()
    {
        if (_stopped)
            return;
        if (isDropped(_planned++))
        {
            Start();
            return;
        }
        Tally tally = tallies[random.Below(tallies.Length)];
        if (random.Chance(TtlChangeChance))
            _caller.Call([random.Chance(0.5) ? ["EXPIRE", tally.Key, "100000"] : ["PERSIST", tally.Key]], TimeoutMicros, _ => Start());
        else
            Add(tally, 1 + random.Below(IncrementMax));
    }

    private void Add(Tally tally, int increment)
    {
        tally.Sent += increment;
        _caller.Call([["INCRBY", tally.Key, increment.ToString(CultureInfo.InvariantCulture)]], TimeoutMicros, replies =>
        {
            if (replies is not null && ReplyReading.IsRefused(replies[0]))
                tally.Sent -= increment;
            else if (replies is not null && replies[0].Kind == RespKind.Integer)
                tally.Acknowledged += increment;
            Start();
        });
    }
}
