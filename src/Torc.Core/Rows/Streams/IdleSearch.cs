using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// Finds the idle entries among any number of pending ones, in steps. It remembers the longest idle entry of each
/// batch that it has read, so its progress stays valid as time passes, and the result needs only the batches that have
/// a match.
/// </summary>
public sealed class IdleSearch
{
    private const int BatchEntries = 128;

    /// <summary>Reading a pending entry takes about as long as searching this many bytes.</summary>
    private const int EntryCostBytes = 64;

    private readonly List<(StreamId First, StreamId Last, PendingEntry Oldest)> _batches = [];
    private StreamId? _last; // the last entry of the last batch
    private long _matches;
    private bool _isAtEnd;

    /// <summary>Returns the first pending entries in an ID range, of one consumer or of all, that are idle.</summary>
    public static IEnumerable<PendingEntry> Find(
        StreamGroup group, (StreamId From, StreamId To) range, int? consumer, (long IdleMs, long NowMs) idle, int count,
        CommandProgress progress)
    {
        IdleSearch search = progress.Resume<IdleSearch>();
        while (idle.IdleMs > 0 && search._matches < count && !search._isAtEnd)
        {
            search.ReadBatch(Between(search._last?.Next ?? range.From, range.To), idle, count);
            progress.Advance(BatchEntries * EntryCostBytes);
        }
        return search._batches
            .Where(batch => batch.Oldest.IsIdleFor(idle.IdleMs, idle.NowMs))
            .SelectMany(batch => Between(batch.First, batch.Last))
            .Concat(search._isAtEnd ? [] : Between(search._last?.Next ?? range.From, range.To))
            .Where(entry => entry.IsIdleFor(idle.IdleMs, idle.NowMs))
            .Take(count);

        IEnumerable<PendingEntry> Between(StreamId from, StreamId to) =>
            group.PendingFrom(from, consumer).TakeWhile(entry => entry.Id <= to);
    }

    /// <summary>Changes nothing if it throws a page fault.</summary>
    private void ReadBatch(IEnumerable<PendingEntry> entries, (long IdleMs, long NowMs) idle, int wanted)
    {
        (StreamId First, StreamId Last, PendingEntry Oldest) batch = default;
        int read = 0, matches = 0;
        foreach (PendingEntry entry in entries)
        {
            if (read == 0)
                batch = (entry.Id, entry.Id, entry);
            batch.Last = entry.Id;
            batch.Oldest = entry.TimeKey < batch.Oldest.TimeKey ? entry : batch.Oldest;
            matches += entry.IsIdleFor(idle.IdleMs, idle.NowMs) ? 1 : 0;
            if (++read == BatchEntries || _matches + matches >= wanted)
                break;
        }
        _isAtEnd = read == 0 || batch.Last == StreamId.Max;
        if (read == 0)
            return;
        _batches.Add(batch);
        _last = batch.Last;
        _matches += matches;
    }
}
