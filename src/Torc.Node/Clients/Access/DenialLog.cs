using System.Collections.Immutable;

namespace Torc.Node.Clients.Access;

/// <summary>An entry of ACL LOG, which combines equal denials that occurred close together.</summary>
internal sealed record LoggedDenial(
    long Id, string Reason, string Origin, string Subject, string User, string Client,
    long FirstWallMs, long LastWallMs, long Count);

/// <summary>A node's most recent denials, for ACL LOG, and the totals for each reason. Thread-safe.</summary>
public sealed class DenialLog
{
    /// <summary>The length at which a logged key, channel or user name is truncated.</summary>
    internal const int SubjectBytesMax = 1_024;

    /// <summary>
    /// As in Redis, a denial is merged into an equal entry that is among the ten newest and at most a minute old.
    /// </summary>
    private const int MergeEntriesMax = 10, MergeWithinMs = 60_000;

    private readonly long[] _counts = new long[(int)DenialReason.Auth + 1];
    private ImmutableList<LoggedDenial> _entries = [];
    private long _nextId;

    /// <summary>The maximum number of entries (<c>acllog-max-len</c>).</summary>
    public int LengthMax { get; set; } = 128;

    /// <summary>Newest first.</summary>
    internal IEnumerable<LoggedDenial> Entries => Volatile.Read(ref _entries);

    /// <summary>Returns the number of denials since startup or the last CONFIG RESETSTAT.</summary>
    public long CountOf(DenialReason reason) => Interlocked.Read(ref _counts[(int)reason]);

    internal static string NameOf(CommandOrigin origin) => origin.ToString().ToLowerInvariant();

    internal void Add(Denial denial, CommandOrigin origin, ReadOnlySpan<byte> subject, string user, string client, Instant now)
    {
        Interlocked.Increment(ref _counts[(int)denial.Reason]);
        var entry = new LoggedDenial(
            0, denial.ReasonName, NameOf(origin), AclStrings.Of(subject[..Math.Min(subject.Length, SubjectBytesMax)]),
            user[..Math.Min(user.Length, SubjectBytesMax)], client, now.WallMs, now.WallMs, 1);
        ImmutableInterlocked.Update(ref _entries, entries => With(entries, entry));
    }

    internal void Clear() => Volatile.Write(ref _entries, []);

    internal void ResetCounts() => Array.Clear(_counts);

    private ImmutableList<LoggedDenial> With(ImmutableList<LoggedDenial> entries, LoggedDenial entry)
    {
        int match = entries.FindIndex(0, Math.Min(entries.Count, MergeEntriesMax), other =>
            (other.Reason, other.Origin, other.Subject, other.User)
                == (entry.Reason, entry.Origin, entry.Subject, entry.User)
                && entry.LastWallMs - other.LastWallMs <= MergeWithinMs);
        if (match >= 0)
            return entries.RemoveAt(match).Insert(0, entries[match] with
            {
                Client = entry.Client,
                LastWallMs = entry.LastWallMs,
                Count = entries[match].Count + 1
            });
        entries = entries.Insert(0, entry with { Id = Interlocked.Increment(ref _nextId) - 1 });
        return entries.GetRange(0, Math.Min(entries.Count, LengthMax));
    }
}
