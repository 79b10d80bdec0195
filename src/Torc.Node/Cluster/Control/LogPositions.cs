// Detects a node whose log was rolled back, because its data directory was replaced by an earlier copy of itself.
//
// The node cannot tell from its own files that it has lost acknowledged writes, because an old copy of a log looks
// intact. So each node reports its log position in heartbeats, and its peers keep that position in memory.
//
// When a link opens, each side lists its runs (process starts), the log length that each run recovered, and the last
// position that it heard from the other side. The link is refused if that position belongs to an unlisted run, or lies
// beyond what was recovered. The rolled-back node then marks its replicas as catching up, as it does after a power
// failure. It says so in later handshakes, and its peers accept it again.
//
// A rollback goes unnoticed if no running peer has heard of the later state. That is intended, because it lets you roll
// back a whole cluster to one point in time.

using System.Collections.Immutable;
using Torc.Node.Cluster.Links;

namespace Torc.Node.Cluster.Control;

internal sealed class LogPositions(TorcNode node)
{
    /// <summary>The last position that each peer reported, as an immutable snapshot.</summary>
    public ImmutableDictionary<ushort, LogPosition> Reported { get; private set; } =
        ImmutableDictionary<ushort, LogPosition>.Empty;

    /// <summary>The runs of each peer that this node has heard from, as an immutable snapshot.</summary>
    public ImmutableDictionary<ushort, KnownRuns> Runs { get; private set; } = ImmutableDictionary<ushort, KnownRuns>.Empty;

    /// <summary>Whether this node's log ends before a position that it reported to a peer in an earlier run.</summary>
    public bool WasRolledBack { get; private set; }

    /// <summary>Records that this node's log was rolled back. Returns false if that was already known.</summary>
    public bool TryMarkRolledBack()
    {
        bool isNew = !WasRolledBack;
        WasRolledBack = true;
        return isNew;
    }

    /// <summary>
    /// The position that this node currently reports to its peers: the ID of its data directory (birth), the ID of this
    /// run (incarnation), and its log offset.
    /// </summary>
    public LogPosition Own => new(node.Identity.Self.Birth, node.Identity.Incarnation, node.LogOffset);

    /// <summary>
    /// Records the run that sent a report. Returns false if another process with a copy of the data directory has
    /// replaced the sender, whose messages must then be ignored.
    /// </summary>
    public bool TryAcceptRun(ushort from, in LogPosition position)
    {
        KnownRuns? known = Runs.GetValueOrDefault(from);
        KnownRuns updated = KnownRuns.Observe(known, position.Birth, position.Incarnation);
        if (updated != known)
            Runs = Runs.SetItem(from, updated);
        return updated.Current == position.Incarnation;
    }

    public void Forget(ushort peer)
    {
        Reported = Reported.Remove(peer);
        Runs = Runs.Remove(peer);
    }

    /// <summary>
    /// Stores a peer's position. A peer that has just started reports offset 0 until its log has a durable record of
    /// the new run. That placeholder must not overwrite the position of an earlier run.
    /// </summary>
    public void Record(ushort from, in LogPosition position)
    {
        if (position.Offset > 0 && Reported.GetValueOrDefault(from) != position)
            Reported = Reported.SetItem(from, position);
    }
}
