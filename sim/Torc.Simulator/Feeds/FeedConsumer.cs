using Torc.Base;
using Torc.Core.Rows.Streams;
using Torc.Protocols.Resp;

namespace Torc.Simulator.Feeds;

/// <summary>
/// The entries that a consumer has read from a starting position, until an error forced it to start over.
/// </summary>
internal sealed class ConsumerSession(StreamId start)
{
    public StreamId Start { get; } = start;

    /// <summary>The highest entry ID that the consumer has read.</summary>
    public StreamId Position { get; set; } = start;

    public Dictionary<StreamId, ReadEntry> Entries { get; } = [];

    /// <summary>The error that ended the session, if any.</summary>
    public string? Error { get; set; }

    /// <summary>
    /// Whether entries may legitimately be missing, because an XREADGROUP reply was lost and the session may have ended
    /// before it reread the pending entries.
    /// </summary>
    public bool MayHaveHoles { get; set; }

    /// <summary>An entry that was delivered as new although it was not.</summary>
    public ReadEntry? Repeated { get; set; }
}

/// <summary>Follows one stream of a feed with XREAD, or with a consumer group of its own.</summary>
internal sealed class FeedConsumer(string feed, int stream, FeedCaller caller, SeededRandom random)
{
    private const string BlockMs = "400";

    private int _failuresBefore;

    public string Feed => feed;

    public string Stream { get; } = StreamKey(feed, stream);

    public bool UsesGroup { get; init; }

    public long PauseMeanMicros { get; set; } = 60_000;

    public List<ConsumerSession> Sessions { get; } = [];

    private ConsumerSession Session => Sessions[^1];

    private string Group => $"group{Sessions.Count}";

    private string Count => $"{8 << random.Below(5)}";

    public static string StreamKey(string feed, int stream) => $"__feed__:{feed}:{stream}";

    /// <summary>Waits for the feed, and begins a session at its oldest position.</summary>
    public void Start() => caller.Call(["TORC.FEED", "INFO", feed], info =>
    {
        if (info.IsError || FeedCaller.FieldOf(info, "streams").Items is not [_, ..] streams)
        {
            caller.After(FeedCaller.RetryMicros, Start);
            return;
        }
        string start = FeedCaller.FieldOf(streams[stream], "start-id").Text;
        Sessions.Add(new ConsumerSession(ReadEntry.ParseId(start)));
        _failuresBefore = caller.Failures;
        if (UsesGroup)
            Call(["XGROUP", "CREATE", Stream, Group, start], _ => ReadGroup(isPending: false));
        else
            Read();
    });

    public void Stop() => caller.IsStopped = true;

    public override string ToString() =>
        $"the {(UsesGroup ? "group" : "reader")} of {Stream} (last failure: {caller.LastFailure})";

    private void Read() =>
        Call(["XREAD", "COUNT", Count, "BLOCK", BlockMs, "STREAMS", Stream, $"{Session.Position}"], reply =>
        {
            Record(ReadEntry.AllOf(reply), areNew: true);
            Pause(Read);
        });

    /// <summary>
    /// Reads the group's new or pending entries. A call that timed out may still run later and make entries pending, so
    /// the pending entries are reread regularly.
    /// </summary>
    private void ReadGroup(bool isPending) => Call(
        ["XREADGROUP", "GROUP", Group, "c", "COUNT", Count, "BLOCK", BlockMs, "STREAMS", Stream, isPending ? "0" : ">"],
        reply =>
        {
            ReadEntry[] entries = ReadEntry.AllOf(reply);
            Record(entries, areNew: !isPending);
            if (entries.Length == 0)
            {
                ReadGroup(!isPending);
                return;
            }
            string[] acknowledge = ["XACK", Stream, Group, .. entries.Select(static entry => $"{entry.Id}")];
            Call(acknowledge, _ => Pause(() => ReadGroup(isPending || random.Chance(0.1))));
        });

    private void Record(ReadEntry[] entries, bool areNew)
    {
        foreach (ReadEntry entry in entries)
        {
            Session.Entries.TryAdd(entry.Id, entry);
            if (entry.Id > Session.Position)
                Session.Position = entry.Id;
            else if (areNew)
                Session.Repeated ??= entry;
        }
    }

    private void Pause(Action next) => caller.After(random.Between(1, 2 * PauseMeanMicros), next);

    private void Call(string[] command, Action<RespValue> onReply) => caller.Call(command, reply =>
    {
        if (!reply.IsError || FeedCaller.CodeOf(reply) == "BUSYGROUP")
        {
            onReply(reply);
            return;
        }
        Session.Error = reply.Text;
        Session.MayHaveHoles = UsesGroup && caller.Failures > _failuresBefore;
        caller.After(FeedCaller.RetryMicros, Start);
    });
}
