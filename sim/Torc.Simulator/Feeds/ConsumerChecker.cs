using Torc.Core.Rows.Streams;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Checks that change feed consumers either read every entry or get an error. The "full" feed retains all history. The
/// "short" feed has trimmed its history by the end of the run, so its consumers are compared with each other, and key
/// by key with the full feed.
/// </summary>
internal sealed class ConsumerChecker(IReadOnlyList<FeedConsumer> consumers, FeedAudit audit)
{
    public const int Invariant = 31;

    public IEnumerable<Violation> Check() =>
        from consumer in consumers
        let known = KnownEntries(consumer.Stream)
        from problem in consumer.Sessions.Select(one => FindProblem(consumer, one, known)).Append(FindLag(consumer))
        where problem is not null
        select new Violation(Invariant, $"{consumer} {problem}");

    private Dictionary<StreamId, ReadEntry> KnownEntries(string stream)
    {
        IEnumerable<ReadEntry> read = consumers.Where(consumer => consumer.Stream == stream)
            .SelectMany(static consumer => consumer.Sessions).SelectMany(static session => session.Entries.Values);
        return (audit.Streams.GetValueOrDefault(stream) ?? read.DistinctBy(static entry => entry.Id))
            .ToDictionary(static entry => entry.Id);
    }

    private string? FindLag(FeedConsumer consumer)
    {
        ConsumerSession? open = consumer.Sessions.Find(static session => session.Error is null);
        StreamId? last = audit.Streams.TryGetValue(consumer.Stream, out ReadEntry[]? entries)
            ? entries.LastOrDefault()?.Id ?? open?.Start
            : audit.ShortLastId;
        return open?.Position == last ? null : $"is at [{open?.Position}], but the stream ends at [{last}]";
    }

    private string? FindProblem(FeedConsumer consumer, ConsumerSession session, Dictionary<StreamId, ReadEntry> known)
    {
        bool isShort = consumer.Feed == FeedWorkload.ShortFeed;
        if (session.Error is { } error && !(isShort && IsAboutLostHistory(error)))
            return $"got {error}";
        if (session.Repeated is { } repeated)
            return $"got {repeated} again, or out of order";
        foreach (ReadEntry entry in session.Entries.Values)
        {
            if (!known.TryGetValue(entry.Id, out ReadEntry? other) || !other.HasSameFields(entry))
                return $"read {entry}, but the stream has [{other}]";
        }
        if (session.MayHaveHoles)
            return null;
        ReadEntry? skipped = known.Values.FirstOrDefault(entry =>
            entry.Id > session.Start && entry.Id < session.Position && !session.Entries.ContainsKey(entry.Id));
        return skipped is not null ? $"silently skipped {skipped}" : isShort ? CompareWithFullFeed(session) : null;
    }

    /// <summary>
    /// Returns whether an error is expected after a feed is trimmed or dropped. Dropping a feed deletes its consumer
    /// groups, and a recreated feed has no streams until it has started.
    /// </summary>
    private static bool IsAboutLostHistory(string error) => error.Split(' ')[0] is "FEEDGAP" or "NOGROUP" or "UNBLOCKED"
        || error.EndsWith("wait until the feed has started", StringComparison.Ordinal);

    private string? CompareWithFullFeed(ConsumerSession session)
    {
        foreach (IGrouping<string, ReadEntry> read in session.Entries.Values
            .Where(entry => audit.Values.ContainsKey(entry.Key)).GroupBy(static entry => entry.Key))
        {
            string part = Changes(read), all = Changes(audit.EntriesByKey[read.Key]);
            bool isPart = session.Error is null
                ? all.EndsWith(part, StringComparison.Ordinal)
                : all.Contains(part, StringComparison.Ordinal);
            if (!isPart)
                return $"read {part} for {read.Key}, but the full feed has {all}";
        }
        return null;
    }

    private static string Changes(IEnumerable<ReadEntry> entries) => string.Concat(
        from entry in entries where !entry.IsSnapshot orderby entry.Id select $"[{entry.Event} {entry.Transaction}]");
}
