using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Clients;
using Torc.Simulator.Indexes;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Watchers;

/// <summary>
/// A simulated client that mirrors the keys with a prefix through TORC.WATCH. It occasionally disconnects, pauses and
/// resumes at another node. After each complete reply, its documents are checked like a search result.
/// Invariant 19: once faults have healed and writes have stopped, the local copy converges to the stored values.
/// </summary>
internal sealed class WatchClient(CallerContext context, int index, string prefix, SeededRandom random, IndexClients documents)
{
    private const long TimeoutMicros = 15_000_000, OfflineMeanMicros = 3_000_000;

    /// <summary>The reads of all keys at once would time out while they queue for a slow disk.</summary>
    private const int KeysPerPipeline = 32;

    private static readonly string[] Errors =
    [
        "TIMEOUT", "UNAVAILABLE", "LOADING", "BUSY", "DAMAGED", "ERR 'torc.watch' requires cluster level",
        "ERR unknown command"
    ];

    private readonly Caller _caller = new(context, index, random.Fork("connections"));
    private readonly SortedDictionary<string, (string Type, string Value)> _copy = new(StringComparer.Ordinal);
    private string _revision = "0";
    private bool _compares;

    public long Answers { get; private set; }

    /// <summary>The number of replies that restarted with a full snapshot, including the first reply.</summary>
    public long Resets { get; private set; }

    /// <summary>
    /// Describes how the local copy differs from the store, or is null if the last comparison matched.
    /// </summary>
    public string? Difference { get; private set; } = "it was not compared";

    public void Start() => _caller.After(1 + (long)random.Exponential(20_000), () => _caller.Connect(TimeoutMicros, Watch));

    /// <summary>Starts comparing the local copy with the store after each reply, until they match.</summary>
    public void Compare() => _compares = true;

    /// <summary>
    /// Formats a value for comparison. Sets and hashes are sorted, because their order is unspecified.
    /// </summary>
    private static string TextOf(string type, RespValue value) => value.Kind != RespKind.Array ? Convert.ToHexString(value.Bytes.Span)
        : string.Join(' ', type == "hash" ? value.Items.Chunk(2).Select(static pair => $"{pair[0].Text}={pair[1].Text}").Order(StringComparer.Ordinal)
            : type == "set" ? value.Items.Select(static item => item.Text).Order(StringComparer.Ordinal) : value.Items.Select(static item => item.Text));

    private static string[] ReadOf(string key, string type) => type switch
    {
        "string" => ["GET", key],
        "hash" => ["HGETALL", key],
        "set" => ["SMEMBERS", key],
        "list" => ["LRANGE", key, "0", "-1"],
        "zset" => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
        _ => ["GET", "no such key"], // TORC.WATCH sends no value for other types
    };

    private void Watch()
    {
        long beganMicros = context.Queue.NowMicros;
        _caller.Call([["TORC.WATCH", prefix, "FROM", _revision, "WAIT", $"{random.Below(3) * 400}"]], TimeoutMicros, replies =>
        {
            if (replies is [{ IsError: true } error] && !Array.Exists(Errors, start => error.Text.StartsWith(start, StringComparison.Ordinal)))
                context.ReportBadReply($"client {index} got {error} for TORC.WATCH");
            bool isCaughtUp = replies is [{ IsError: false } answer] && Apply(answer, beganMicros);
            if (isCaughtUp && _compares)
                ReadAll();
            else if (isCaughtUp && !random.Chance(0.03))
                Start();
            else
                Disconnect(isCaughtUp ? OfflineMeanMicros : OfflineMeanMicros / 10);
        });
    }

    private void Disconnect(long meanMicros)
    {
        _caller.Disconnect();
        _caller.After((long)random.Exponential(meanMicros), Start);
    }

    /// <summary>Applies a reply to the local copy. Returns false if the server has more changes to send.</summary>
    private bool Apply(RespValue answer, long beganMicros)
    {
        (_revision, Answers) = (answer.Items[1].Text, Answers + 1);
        if (answer.Items[3].Integer == 1)
        {
            Resets++;
            _copy.Clear();
        }
        foreach (IReadOnlyList<RespValue> change in answer.Items[7].Items.Select(static change => change.Items).Where(IsDelivered))
        {
            if (change[1].Text == "none")
                _copy.Remove(change[0].Text);
            else
                _copy[change[0].Text] = (change[1].Text, TextOf(change[1].Text, change[2]));
        }
        if (answer.Items[5].Integer == 1)
            return false;
        documents.CheckQuery($"watcher {index}", beganMicros, static _ => true, [.. _copy
            .Where(static pair => pair.Key.StartsWith(IndexClient.Prefix, StringComparison.Ordinal))
            .Select(static pair => (pair.Key, long.Parse(
                pair.Value.Value.Split(' ')
                    .First(static field => field.StartsWith("n=", StringComparison.Ordinal))[2..],
                CultureInfo.InvariantCulture)))]);
        return true;
    }

    /// <summary>Returns false if a deliberately injected defect drops this change, to test the checker.</summary>
    private bool IsDelivered(IReadOnlyList<RespValue> change) =>
        change[1].Text == "none" ? context.Defect != Defect.WatchOmitsDeletes : context.Defect != Defect.WatchOmitsValues || !_copy.ContainsKey(change[0].Text);

    private void ReadAll() => _caller.Call([["KEYS", prefix + "*"]], TimeoutMicros, replies =>
    {
        if (replies is null || replies[0].IsError)
        {
            OnDifference($"the keys cannot be listed: {replies?[0]}");
            return;
        }
        string[] stored = [.. replies[0].Items.Select(static key => key.Text)];
        if (stored.Except(_copy.Keys).Concat(_copy.Keys.Except(stored)).FirstOrDefault() is { } unmatchedKey)
            OnDifference($"it {(_copy.ContainsKey(unmatchedKey) ? "still has" : "lacks")} {unmatchedKey}");
        else
            CompareValues(new Queue<string[]>(_copy.Keys.Chunk(KeysPerPipeline)));
    });

    private void CompareValues(Queue<string[]> batches)
    {
        if (!batches.TryDequeue(out string[]? keys))
        {
            Difference = null;
            return;
        }
        _caller.Call([.. keys.Select(key => ReadOf(key, _copy[key].Type))], TimeoutMicros, replies =>
        {
            string? difference = replies is null
                ? "the values cannot be read"
                : keys.Zip(replies, DifferenceOf).OfType<string>().FirstOrDefault();
            if (difference is null)
                CompareValues(batches);
            else
                OnDifference(difference);
        });
    }

    private string? DifferenceOf(string key, RespValue stored) => stored.IsError ? $"{key} cannot be read: {stored}"
        : _copy[key].Value != TextOf(_copy[key].Type, stored) ? $"wrong value for {key}" : null;

    private void OnDifference(string difference)
    {
        Difference = difference;
        Start();
    }
}
