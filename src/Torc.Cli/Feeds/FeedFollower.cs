using Torc.Base;
using Torc.Cli.Client;
using Torc.Protocols.Resp;

namespace Torc.Cli.Feeds;

/// <summary>Where a change feed reader starts if it has no checkpoint.</summary>
internal enum FollowFrom
{
    /// <summary>The feed's first entry, which must still be retained.</summary>
    Start,
    Oldest,
    Now,
}

/// <summary>
/// Prints the entries of all streams of a feed. A position advances only after its entry was written to the output, so
/// a crash can repeat lines but never skips any.
/// </summary>
internal sealed class FeedFollower(IFeedConnection cluster, Stream output, Action syncOutput)
{
    /// <summary>The BLOCK timeout of XREAD, and so the longest delay before an idle follower notices Ctrl-C.</summary>
    internal const int BlockMs = 500;

    /// <summary>The maximum number of entries to read from each stream at a time.</summary>
    private const int CountMax = 256;

    /// <summary>
    /// The target size of a batch. The COUNT of XREAD doubles while batches are full and smaller than this.
    /// </summary>
    private const int BatchBytes = 4 << 20;

    private const int SaveIntervalMs = 1_000, StartAttemptsMax = 20;

    private string[] _streams = [], _positions = [];
    private long _database;
    private int _count;

    internal FeedCheckpoint? Checkpoint { get; init; }

    internal bool StopsAtEnd { get; init; }

    internal static bool IsGap(Exception error) => error.Message.StartsWith("FEEDGAP ", StringComparison.Ordinal);

    internal void Run(string name, FollowFrom from)
    {
        RespValue batch = ReadFirst(name, from);
        Checkpoint?.Save(_streams, _positions, syncOutput);
        try
        {
            for (long saveDueMs = 0; Print(batch) || !StopsAtEnd; batch = Read(blocks: !StopsAtEnd))
            {
                if (Environment.TickCount64 < saveDueMs)
                    continue;
                Checkpoint?.Save(_streams, _positions, syncOutput);
                saveDueMs = Environment.TickCount64 + SaveIntervalMs;
            }
        }
        finally
        {
            Checkpoint?.Save(_streams, _positions, syncOutput);
        }
    }

    private RespValue ReadFirst(string name, FollowFrom from)
    {
        for (int attempt = 1; ; attempt++)
        {
            Locate(name, from);
            try
            {
                return Read(blocks: false);
            }
            catch (RefusedException error)
                when (IsGap(error) && from == FollowFrom.Oldest && attempt < StartAttemptsMax)
            {
                // A full feed is trimmed continuously, so its oldest entry may already be gone. Look it up again.
            }
        }
    }

    private void Locate(string name, FollowFrom from)
    {
        RespValue info = cluster.Call(0, "TORC.FEED", "INFO", name);
        IReadOnlyList<RespValue> streams = info["streams"]!.Items;
        if (streams.Count == 0)
            throw new RefusedException($"feed {name} is {info["state"]!.Text}; see 'torc feed list'");
        _database = info["db"]!.Integer;
        _streams = [.. streams.Select(static stream => stream["key"]!.Text)];
        _count = Math.Max(CountMax / _streams.Length, 1);
        if (Checkpoint?.Read(_streams) is { } saved)
        {
            _positions = saved;
            return;
        }
        _positions = [.. streams.Select(stream => stream[from == FollowFrom.Now ? "last-id" : "start-id"]!.Text)];
        // Reading from 0 fails if anything was trimmed. 0 is never saved, because a later feed would accept it too.
        foreach (string stream in from == FollowFrom.Start ? _streams : [])
            cluster.Call(_database, "XREAD", "COUNT", "1", "STREAMS", stream, "0");
    }

    /// <summary>Returns true if a stream may have more entries.</summary>
    private bool Print(RespValue batch)
    {
        bool hasMore = false;
        long bytes = 0;
        foreach (RespValue stream in batch.Items)
        {
            int index = Array.IndexOf(_streams, stream.Items[0].Text);
            IReadOnlyList<RespValue> entries = stream.Items[1].Items;
            using var lines = new ByteWriter();
            foreach (RespValue entry in entries)
                EntryJson.WriteLine(lines, index, entry);
            output.Write(lines.Written);
            _positions[index] = entries[^1].Items[0].Text;
            bytes += lines.Length;
            hasMore |= entries.Count == _count;
        }
        _count = Math.Clamp(bytes > BatchBytes ? _count / 2 : hasMore ? _count * 2 : _count, 1, CountMax);
        return hasMore;
    }

    private RespValue Read(bool blocks)
    {
        string[] block = blocks ? ["BLOCK", $"{BlockMs}"] : [];
        while (true)
        {
            try
            {
                return cluster.Call(
                    _database, ["XREAD", "COUNT", $"{_count}", .. block, "STREAMS", .. _streams, .. _positions]);
            }
            catch (RefusedException error) when (_count > 1 && error.Message.Split(' ')[0] is "ERR" or "OOM")
            {
                _count /= 2; // A node with a memory limit refuses large replies.
            }
        }
    }
}
