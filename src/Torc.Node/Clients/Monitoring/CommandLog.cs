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
/// and a reader recognizes an overwritten entry by its ID.
/// </remarks>
public sealed class CommandLog
{
    private const int ArgumentsMax = 32;
    private const int ArgumentBytesMax = 128;

    private LoggedCommand?[] _entries = [];
    private long _next;
    private long _first; // those before it were reset

    /// <summary>Negative: nothing is kept.</summary>
    public long Threshold { get; private set; } = -1;

    public int Length => Newest(int.MaxValue).Count;

    internal void Configure(long threshold, int lengthMax)
    {
        Threshold = threshold;
        if (lengthMax == _entries.Length)
            return;
        var entries = new LoggedCommand?[lengthMax];
        foreach (LoggedCommand entry in Newest(lengthMax))
            entries[entry.Id % lengthMax] = entry;
        Volatile.Write(ref _entries, entries);
    }

    /// <summary>Newest first.</summary>
    public IReadOnlyList<LoggedCommand> Newest(int count)
    {
        LoggedCommand?[] entries = Volatile.Read(ref _entries);
        var found = new List<LoggedCommand>();
        long next = Interlocked.Read(ref _next);
        long oldest = Math.Max(Interlocked.Read(ref _first), next - entries.Length);
        for (long id = next - 1; id >= oldest && found.Count < count; id--)
        {
            if (Volatile.Read(ref entries[id % entries.Length]) is { } entry && entry.Id == id)
                found.Add(entry);
        }
        return found;
    }

    public void Reset() => Interlocked.Exchange(ref _first, Interlocked.Read(ref _next));

    internal bool Accepts(long cost) => Threshold >= 0 && cost >= Threshold;

    internal void Observe(Session session, Request request, long cost, Instant now)
    {
        if (Accepts(cost))
            Add(session, Shorten(request), cost, now);
    }

    /// <summary>A copy of a command's arguments as an entry shows them.</summary>
    internal static byte[][] Shorten(Request request) =>
        ShownArguments.Of(request.Spec, request.Arguments, ArgumentsMax, ArgumentBytesMax);

    internal void Add(Session session, byte[][] arguments, long cost, Instant now)
    {
        LoggedCommand?[] entries = Volatile.Read(ref _entries);
        if (entries.Length == 0)
            return;
        long id = Interlocked.Increment(ref _next) - 1;
        var entry = new LoggedCommand(id, now.WallMs / 1_000, cost, arguments, session.Address, session.Name);
        Volatile.Write(ref entries[id % entries.Length], entry);
    }
}
