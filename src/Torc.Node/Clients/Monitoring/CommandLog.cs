using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Monitoring;

/// <summary>An entry of a <see cref="CommandLog"/>. Its arguments are truncated, and secrets are redacted.</summary>
public sealed record LoggedCommand(
    long Id, long UnixSeconds, long Cost, IReadOnlyList<byte[]> Arguments, string Address, string ClientName);

/// <summary>
/// The most recent commands whose cost, in microseconds or bytes, reached a threshold, for SLOWLOG and COMMANDLOG.
/// </summary>
/// <remarks>
/// It is a ring buffer indexed by entry ID modulo its length. Sessions on any thread therefore write without a lock,
/// and a reader recognizes an overwritten entry by its ID. Entries that nobody has read are reused, because an
/// overloaded node logs nearly every command.
/// </remarks>
public sealed class CommandLog
{
    private const int ArgumentsMax = 32;
    private const int ArgumentBytesMax = 128;

    private Entry?[] _entries = [];
    private long _next;
    private long _first; // entries with lower IDs were discarded by Reset

    /// <summary>The minimum cost of a logged command. A negative value disables the log.</summary>
    public long Threshold { get; private set; } = -1;

    public int Length => FreezeNewest(int.MaxValue).Count;

    internal void Configure(long threshold, int lengthMax)
    {
        Threshold = threshold;
        if (lengthMax == _entries.Length)
            return;
        var entries = new Entry?[lengthMax];
        foreach (Entry entry in FreezeNewest(lengthMax))
            entries[entry.Id % lengthMax] = entry;
        Volatile.Write(ref _entries, entries);
    }

    /// <summary>Returns up to the given number of entries, newest first.</summary>
    public IReadOnlyList<LoggedCommand> Newest(int count) =>
        FreezeNewest(count).ConvertAll(static entry => entry.Read());

    public void Reset() => Interlocked.Exchange(ref _first, Interlocked.Read(ref _next));

    internal bool Accepts(long cost) => Threshold >= 0 && cost >= Threshold;

    internal void Observe(Session session, Request request, long cost, Instant now)
    {
        if (!Accepts(cost) || BeginEntry() is not { } entry)
            return;
        entry.Arguments.Add(request.Spec, request.Arguments, ArgumentsMax, ArgumentBytesMax);
        entry.Publish(session, cost, now);
    }

    /// <summary>A copy of a command's arguments as an entry shows them.</summary>
    internal static byte[][] TruncateArguments(Request request) =>
        ShownArguments.Of(request.Spec, request.Arguments, ArgumentsMax, ArgumentBytesMax);

    internal void Add(Session session, byte[][] arguments, long cost, Instant now)
    {
        if (BeginEntry() is not { } entry)
            return;
        foreach (byte[] argument in arguments)
            entry.Arguments.Add(argument);
        entry.Publish(session, cost, now);
    }

    /// <summary>Claims the next entry for writing. Returns null if the log's maximum length is 0.</summary>
    private Entry? BeginEntry()
    {
        Entry?[] entries = Volatile.Read(ref _entries);
        if (entries.Length == 0)
            return null;
        long id = Interlocked.Increment(ref _next) - 1;
        ref Entry? slot = ref entries[id % entries.Length];
        if (Volatile.Read(ref slot) is not { } entry || !entry.TryReuse())
        {
            entry = new Entry();
            Volatile.Write(ref slot, entry);
        }
        entry.Id = id;
        entry.Arguments.Clear();
        return entry;
    }

    /// <summary>Returns the newest entries, and freezes them so that no writer reuses them.</summary>
    private List<Entry> FreezeNewest(int count)
    {
        Entry?[] entries = Volatile.Read(ref _entries);
        var found = new List<Entry>();
        long next = Interlocked.Read(ref _next);
        long oldest = Math.Max(Interlocked.Read(ref _first), next - entries.Length);
        for (long id = next - 1; id >= oldest && found.Count < count; id--)
        {
            if (Volatile.Read(ref entries[id % entries.Length]) is { } entry && entry.TryFreeze() && entry.Id == id)
                found.Add(entry);
        }
        return found;
    }

    /// <summary>Belongs to one writer until it is published, and never changes once a reader has frozen it.</summary>
    private sealed class Entry
    {
        private State _state;
        private long _unixSeconds;
        private long _cost;
        private string _address = "";
        private string _clientName = "";

        private enum State
        {
            Writing,
            Published,
            Frozen,
        }

        public long Id { get; set; }

        public ShownArguments Arguments { get; } = new();

        public bool TryReuse() =>
            Interlocked.CompareExchange(ref _state, State.Writing, State.Published) == State.Published;

        public bool TryFreeze() =>
            Interlocked.CompareExchange(ref _state, State.Frozen, State.Published) != State.Writing;

        public void Publish(Session session, long cost, Instant now)
        {
            _unixSeconds = now.WallMs / 1_000;
            _cost = cost;
            _address = session.Address;
            _clientName = session.Name;
            Interlocked.Exchange(ref _state, State.Published);
        }

        public LoggedCommand Read() => new(Id, _unixSeconds, _cost, Arguments.ToArrays(), _address, _clientName);
    }
}
