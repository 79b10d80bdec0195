using System.Runtime.InteropServices;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Remembers, for each key, the latest write that lost to a newer version and was then committed by a retry
/// (<see cref="SupersededWriteOperation"/>), so that the retry of an earlier write does not overwrite it.
/// </summary>
internal sealed class SupersededWrites(long lifeMicros)
{
    private const int CountMax = 4_096;

    private readonly record struct Write(Version Stamp, ConsistencyLevel Level, long UntilMicros);

    private readonly Dictionary<ulong, Write> _last = []; // by a hash of database and key

    public void OnCommitted(Request request, Version order, Instant now)
    {
        if (_last.Count >= CountMax)
            RemoveExpired(now);
        ref Write last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, request.DbKeyHash, out _);
        if (order > last.Stamp)
            last = new Write(order, request.WriteLevel, now.MonotonicMicros + lifeMicros);
    }

    /// <summary>Returns whether a later write of the key has been committed at the same consistency level.</summary>
    public bool IsReplaced(Request request) =>
        !request.Attempt.SupersededVersion.IsNone && _last.TryGetValue(request.DbKeyHash, out Write last)
            && last.Stamp > request.Attempt.SupersededVersion && last.Level == request.WriteLevel;

    private void RemoveExpired(Instant now)
    {
        foreach ((ulong key, Write write) in _last)
        {
            if (write.UntilMicros < now.MonotonicMicros)
                _last.Remove(key);
        }
    }
}
