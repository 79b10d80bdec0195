using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Watchers;

namespace Torc.Simulator.Indexes;

/// <summary>
/// Runs the index clients, and checks invariant 18: a query at QUORUM returns each document at most once, in a state
/// that a read of its key could have returned. A query therefore misses no matching document that did not change.
/// </summary>
internal sealed class IndexClients
{
    private const int Invariant = 18, FirstClient = 700;

    private readonly CallerContext _context;
    private readonly List<IndexClient> _clients = [];
    private readonly SortedDictionary<string, DocumentHistory> _documents = new(StringComparer.Ordinal);
    private readonly List<(long AtMicros, Violation Violation)> _violations = [];

    public IndexClients(IndexWorkload workload, CallerContext context, SeededRandom random)
    {
        _context = context;
        for (int client = FirstClient; client < FirstClient + workload.Clients; client++)
        {
            DocumentHistory[] own = [.. Enumerable.Range(0, workload.Documents)
                .Select(number => new DocumentHistory($"{IndexClient.Prefix}{client}:{number}"))];
            Array.ForEach(own, document => _documents.Add(document.Key, document));
            _clients.Add(new IndexClient(context, workload, client, random.Fork($"client {client}"), own, this));
        }
        Watchers = [.. Enumerable.Range(FirstClient + workload.Clients, workload.Watchers)
            .Select((client, index) => new WatchClient(context, client, index % 2 == 0 ? IndexClient.Prefix : "", random.Fork($"client {client}"), this))];
    }

    public List<WatchClient> Watchers { get; }

    public long Answered { get; private set; }

    /// <summary>The number of the latest write to any document.</summary>
    public long LastNumber { get; set; }

    public bool IsQuiet => !_clients.Exists(static client => client.IsBusy);

    public void Start()
    {
        _clients.ForEach(static client => client.Start());
        Watchers.ForEach(static watcher => watcher.Start());
    }

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <param name="checkUntilMicros">
    /// Returns the time after which an injected fault may have destroyed a key's acknowledged writes.
    /// </param>
    public IEnumerable<Violation> Check(Func<string, long> checkUntilMicros) =>
        _violations.Where(entry => entry.Violation.Key.Length == 0 || entry.AtMicros <= checkUntilMicros(entry.Violation.Key))
            .Select(static entry => entry.Violation);

    /// <summary>Checks a query's result against the write history of every document.</summary>
    /// <param name="query">The text of the query, for error messages.</param>
    /// <param name="beganMicros">The time at which the query was sent.</param>
    /// <param name="matches">Returns whether a document with the given write number matches the query.</param>
    /// <param name="found">The returned keys, each with its write number.</param>
    public void CheckQuery(string query, long beganMicros, Predicate<long> matches, List<(string Key, long Number)> found)
    {
        Answered++;
        ILookup<string, long> shown = found.ToLookup(static one => one.Key, static one => one.Number, StringComparer.Ordinal);
        foreach (IGrouping<string, long> duplicate in shown.Where(numbers => numbers.Count() > 1 || !_documents.ContainsKey(numbers.Key)))
            Report("", $"{query} returned {duplicate.Key} {duplicate.Count()} times");
        foreach (DocumentHistory document in _documents.Values)
        {
            HashSet<long> possible = document.PossibleSince(beganMicros);
            long number = shown[document.Key].FirstOrDefault(DocumentHistory.Absent);
            bool isRight = number == DocumentHistory.Absent
                ? possible.Any(one => one == DocumentHistory.Absent || !matches(one))
                // The document may have changed between the match and the read of its fields.
                : possible.Contains(number) && (matches(number) || possible.Count > 1);
            if (!isRight)
                Report(document.Key, $"{query}, sent at {beganMicros} us, returned write {number} of {document.Key}, "
                    + $"instead of one of {string.Join(' ', possible.Order())} (0: none)");
        }
    }

    private void Report(string key, string what) =>
        _violations.Add((_context.Queue.NowMicros, new Violation(Invariant, $"at {_context.Queue.NowMicros} us {what}", key)));
}
