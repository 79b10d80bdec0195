using Torc.Base;
using Torc.Core.Replication;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Clients that write the keys that a change feed covers, in every <see cref="WriteForm"/>, and record the outcomes.
/// </summary>
internal sealed class FeedWriters(FeedWorkload workload, CallerContext context, SeededRandom random) : PacedClients
{
    private const int FirstClient = 3_100, RetriesMax = 3;

    /// <summary>Writers send at multiples of this time, so that even a few of them compete.</summary>
    private const long SendIntervalMicros = 40_000;

    private const string Script = "local replies = {} for i, line in ipairs(ARGV) do local words = {} "
        + "for word in line:gmatch('%S+') do words[#words + 1] = word end "
        + "replies[i] = redis.pcall(unpack(words)) end return replies";

    private readonly WriteDraws _draws = new(workload, random.Fork("draws"));
    private int _calls;

    public List<SentChange> Changes { get; } = [];

    public bool HasFeedStarted { get; set; }

    public bool IsQuiet => IsStopped && _calls == 0;

    public void Start()
    {
        for (int number = 0; number < workload.Writers; number++)
        {
            SeededRandom own = random.Fork($"writer {number}");
            ConsistencyLevel other = own.Chance(0.5) ? ConsistencyLevel.One : ConsistencyLevel.All;
            var caller = new Caller(context, FirstClient + number, own)
            {
                Level = own.Chance(workload.OtherLevelShare) ? other : ConsistencyLevel.Quorum,
            };
            ConnectAfter(1, new Client(number, caller, own));
        }
    }

    protected override void Connect(Client client) =>
        client.Caller.Connect(FeedCaller.TimeoutMicros, () => Pause(client));

    protected override long NextPauseMicros(Client client) => SendIntervalMicros - (context.Queue.NowMicros % SendIntervalMicros)
        + ((long)client.Random.Exponential(workload.PauseMeanMicros) / SendIntervalMicros * SendIntervalMicros);

    protected override void CallNext(Client client)
    {
        WriteForm form = client.Random.Chance(0.4)
            ? WriteForm.Command
            : (WriteForm)client.Random.Below(Enum.GetValues<WriteForm>().Length);
        bool isPipeline = form is WriteForm.Command or WriteForm.Script && client.Random.Chance(0.3);
        _calls++;
        Send(client, [.. Enumerable.Range(0, isPipeline ? 3 : 1).Select(_ => Draw(client, form))]);
    }

    private SentWrite Draw(Client client, WriteForm form)
    {
        long now = context.Queue.NowMicros;
        int count = form is WriteForm.Command or WriteForm.Request ? 1 : 1 + client.Random.Below(3);
        WriteStep[] steps = [.. Enumerable.Range(0, count).Select(_ => _draws.Draw(now, form))];
        var write = new SentWrite(client.Number, form, steps) { SentMicros = now, MustBeCaptured = HasFeedStarted };
        foreach (SentChange change in write.Changes)
        {
            change.Write = write;
            change.Number = Changes.Count;
            Changes.Add(change);
        }
        return write;
    }

    private string[][] CommandsOf(SentWrite write)
    {
        string[][] commands = [.. write.Steps.Select(static step => step.Command)];
        SentChange first = write.Changes.First();
        string id = $"{first.Number}-{(context.Defect == Defect.CapturedRetryRunsAgain ? write.Retries : 0)}";
        return write.Form switch
        {
            WriteForm.Request => [["TORC.REQUEST", id, .. commands[0]]],
            WriteForm.Multi => [["MULTI"], .. commands, ["EXEC"]],
            WriteForm.WatchedMulti => [["WATCH", first.Key], ["MULTI"], .. commands, ["EXEC"]],
            WriteForm.Script =>
                [["EVAL", Script, "1", first.Key, .. commands.Select(static words => string.Join(' ', words))]],
            _ => commands,
        };
    }

    /// <summary>
    /// Sends the writes. Sometimes the client disconnects at about the time of the commit, which leaves the outcome
    /// unknown.
    /// </summary>
    private void Send(Client client, SentWrite[] writes) => client.Caller.Connect(FeedCaller.TimeoutMicros, () =>
    {
        bool hangsUp = client.Random.Chance(writes[0].Form == WriteForm.Request ? 0.3 : 0.02);
        long timeout = hangsUp ? client.Random.Between(500, 10_000) : FeedCaller.TimeoutMicros;
        client.Caller.Call([.. writes.SelectMany(CommandsOf)], timeout, replies => OnReplies(client, writes, replies));
    });

    private void OnReplies(Client client, SentWrite[] writes, RespValue[]? replies)
    {
        foreach ((SentWrite write, RespValue reply) in writes.Zip(replies?[^writes.Length..] ?? []))
            Complete(write, reply);
        if (replies is null || replies[^1].IsError || client.Random.Chance(0.05))
            client.Caller.Disconnect();
        if (writes[0] is { Form: WriteForm.Request, Retries: < RetriesMax } request
            && request.Changes.First().Outcome == OperationOutcome.Unknown)
        {
            request.Retries++;
            client.Caller.After(client.Random.Between(1, RetryMicros), () => Send(client, writes));
            return;
        }
        _calls--;
        Pause(client);
    }

    private void Complete(SentWrite write, RespValue reply)
    {
        write.AnsweredMicros = context.Queue.NowMicros;
        bool isAborted = write.Form == WriteForm.WatchedMulti && reply.IsNull;
        if (!isAborted && !IsFailure(reply))
        {
            IReadOnlyList<RespValue> results = write.Form <= WriteForm.Request ? [reply] : reply.Items;
            if (results.Count != write.Steps.Length || results.Any(IsFailure))
                context.ReportBadReply($"{write.Changes.First()} got {reply}");
            foreach ((WriteStep step, RespValue result) in write.Steps.Zip(results))
                step.Complete(result);
            return;
        }
        write.Error = isAborted ? "WATCH" : reply.Text;
        bool isRefused = isAborted || ReplyReading.IsRefused(reply) || FeedCaller.CodeOf(reply) == "EXECABORT";
        if (!isRefused && FeedCaller.CodeOf(reply) != "TIMEOUT")
            context.ReportBadReply($"{write.Changes.First()} got {reply}");
        foreach (SentChange change in isRefused && write.Retries == 0 ? write.Changes : [])
            change.Outcome = OperationOutcome.Refused;
    }

    private static bool IsFailure(RespValue reply) => reply is { IsError: true, Text: not "ERR no such key" };
}
