using Torc.Core.Maps;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Adds up how long each peer has been absent. A return resets the sum only if it lasts for
/// <see cref="NodeOptions.AbsenceMs"/>, because a node in a crash loop or behind a flapping link never stays long
/// enough for collection to catch up, and would otherwise never count as absent either.
/// </summary>
internal sealed class AbsenceTimer(ShardForTombstoneGc shard)
{
    private readonly Dictionary<ushort, Absence> _absences = [];

    public void Observe(ushort node, bool isAbsent)
    {
        long nowMicros = shard.Now.MonotonicMicros;
        if (!_absences.TryGetValue(node, out Absence absence))
        {
            if (isAbsent)
                _absences[node] = new Absence(nowMicros, ReturnedMicros: null);
        }
        else if (absence.ReturnedMicros is not { } returnedMicros)
        {
            if (!isAbsent)
                _absences[node] = absence with { ReturnedMicros = nowMicros };
        }
        else if (isAbsent)
        {
            bool wasReturnBrief = returnedMicros > shard.Deadline(-shard.Options.AbsenceMs);
            long earlierMicros = wasReturnBrief ? returnedMicros - absence.SinceMicros : 0;
            _absences[node] = new Absence(nowMicros - earlierMicros, ReturnedMicros: null);
        }
    }

    /// <summary>Returns whether the node is absent, and has been for this long in total.</summary>
    public bool HasLasted(ushort node, int milliseconds) => _absences.TryGetValue(node, out Absence absence)
        && absence.ReturnedMicros is null && absence.SinceMicros <= shard.Deadline(-milliseconds);

    public void Forget(ushort node) => _absences.Remove(node);

    public void ForgetFormerMembers(ClusterMap map)
    {
        foreach (ushort node in _absences.Keys.Where(node => map.NodeOf(node) is null).ToArray())
            Forget(node);
    }

    /// <summary>SinceMicros is the time at which the absence would have begun if it had had no interruptions.</summary>
    private readonly record struct Absence(long SinceMicros, long? ReturnedMicros);
}
