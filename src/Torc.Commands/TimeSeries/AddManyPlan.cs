using Torc.Node.Clients.Plans;
using Torc.Node.Clients.PubSub;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.TimeSeries;

/// <summary>TS.MADD: sends one write per series, containing that series' samples in order.</summary>
internal sealed class AddManyPlan : CommandPlan
{
    private const int OutstandingMax = 1_024, OverlappingSamplesMax = 100;

    // Each series' first and last sample. _next links the samples in between.
    private readonly List<(int First, int Last)> _series = [];
    private readonly Dictionary<int, int> _seriesByPart = [];
    private int[] _next = [];
    private long[] _times = [];
    private byte[]?[]? _errors;
    private RollUpDelivery? _rollUps;
    private int _issued;

    /// <summary>
    /// A large call does not overlap with the connection's other commands. They could overtake writes that it has not
    /// issued yet, and a pipeline of large calls could produce aggregates faster than they are delivered to the
    /// roll-ups (the downsampled series of TS.CREATERULE).
    /// </summary>
    public override bool IsExclusive(CommandBuffer arguments) => arguments.Count / 3 > OverlappingSamplesMax;

    /// <summary>The number of distinct keys. This allocates nothing if there is only one.</summary>
    public static int CountSeries(CommandBuffer arguments)
    {
        HashSet<ulong>? others = null;
        for (int at = 4; at < arguments.Count; at += 3)
        {
            if (!arguments[at].SequenceEqual(arguments[1]))
                (others ??= []).Add(StableHash.Hash64(arguments[at]));
        }
        return 1 + (others?.Count ?? 0);
    }

    public override void Start(PlanContext context)
    {
        int count = context.Arguments.Count / 3;
        (_next, _times) = (new int[count], new long[count]);
        // The actor ID differs in each run of the node, so it serves as the hash seed.
        Dictionary<byte[], int>.AlternateLookup<ReadOnlySpan<byte>> byKey =
            new Dictionary<byte[], int>(new NameComparer(context.Session.Node.Actor.Value))
            .GetAlternateLookup<ReadOnlySpan<byte>>();
        for (int sample = 0; sample < count; sample++)
        {
            if (byKey.TryGetValue(Argument(context, sample, 0), out int known))
            {
                (_next[_series[known].Last], _series[known]) = (sample, (_series[known].First, sample));
                continue;
            }
            byKey[Argument(context, sample, 0)] = _series.Count;
            _series.Add((sample, sample));
        }
        Advance(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!_seriesByPart.Remove(part, out int series))
            _rollUps!.OnReply(part, reply);
        else if (OnSeriesReply(context, _series[series].First, reply))
            (_rollUps ??= new RollUpDelivery(context)).Begin(Argument(context, _series[series].First, 0));
        Advance(context);
    }

    private static ReadOnlySpan<byte> Argument(PlanContext context, int sample, int which) => context.Arguments[1 + (3 * sample) + which];

    /// <summary>Returns the next sample of the same series, or -1 after the last.</summary>
    private int Next(int sample) => _next[sample] == 0 ? -1 : _next[sample];

    private void Advance(PlanContext context)
    {
        for (; _issued < _series.Count && context.Outstanding < OutstandingMax; _issued++)
        {
            Request request = context.NewRequest(SampleWrites.AddMany);
            request.Arguments.Add(Argument(context, _series[_issued].First, 0));
            for (int sample = _series[_issued].First; sample >= 0; sample = Next(sample))
            {
                request.Arguments.Add(Argument(context, sample, 1));
                request.Arguments.Add(SampleWrites.ValueFor(context, Argument(context, sample, 2)));
            }
            _seriesByPart[context.Issue(request)] = _issued;
        }
        if (context.Outstanding > 0)
            return;
        context.Reply.ArrayHeader(_times.Length);
        for (int sample = 0; sample < _times.Length; sample++)
        {
            if (_errors?[sample] is not { } error)
                context.Reply.Integer(_times[sample]);
            else if (ErrorKinds.IsStoreFailure(error))
                context.Reply.LimitError(error);
            else
                context.Reply.Error(error);
        }
        context.Finish();
    }

    /// <summary>Records the results for one series. Returns true if it has pending updates for its roll-ups.</summary>
    private bool OnSeriesReply(PlanContext context, int first, ReadOnlySpan<byte> reply)
    {
        // The reply is [has pending updates, current time, (sample index, result)...], and omits samples whose result
        // is their own timestamp. An error for the whole series comes in a one-element array if updates are pending.
        var answer = new ReplyReader(reply);
        int count = ReplyReader.IsError(reply) ? 0 : answer.ArrayHeader();
        if (count < 2)
        {
            byte[] error = ReplyReader.ErrorText(answer.Rest).ToArray();
            for (int sample = first; sample >= 0; sample = Next(sample))
                (_errors ??= new byte[_times.Length][])[sample] = error;
            return count == 1;
        }
        (bool hasPending, long nowMs) = (answer.Integer() != 0, answer.Integer());
        for (int sample = first, index = 0; sample >= 0; sample = Next(sample), index++)
        {
            _times[sample] = ArgumentText.TryInteger(Argument(context, sample, 1), out long time) ? time : nowMs;
            if (answer.Rest.IsEmpty || ReplyReader.IntegerOf(answer.Rest) != index)
                continue;
            answer.Integer();
            if (ReplyReader.IsError(answer.Rest))
                (_errors ??= new byte[_times.Length][])[sample] = answer.Error().ToArray();
            else
                _times[sample] = answer.Integer();
        }
        return hasPending;
    }
}
