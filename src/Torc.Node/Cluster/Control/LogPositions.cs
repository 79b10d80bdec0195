// Detects a node whose log was rolled back, because its data directory was replaced by an earlier copy of itself.
//
// The node cannot see in its files that it has lost acknowledged writes, because an earlier state of a log is as intact
// as a later one. Only its peers can notice. Each node reports its log position in its heartbeats, and the peers
// remember it for as long as they run. When a link opens, each side reports which runs (starts of the process) its log
// has had, how much of the log each run found, and what it remembers of the other side (PeerGreeting). A peer refuses
// the link if it remembers a run that the log does not contain, or more of the log than the node found (LinkHandshake).
// The node then marks its replicas as catching up, as it does after a power failure. Its greetings say so, and its
// links open.
//
// A rollback goes unnoticed if no running peer has heard of the later state. That is intended, because it lets you roll
// back a whole cluster to one point in time.

using System.Collections.Immutable;
using Torc.Node.Cluster.Links;

namespace Torc.Node.Cluster.Control;

internal sealed class LogPositions(TorcNode node)
{
    /// <summary>The last position that each peer reported, as an immutable snapshot.</summary>
    public ImmutableDictionary<ushort, LogPosition> Reported { get; private set; } = ImmutableDictionary<ushort, LogPosition>.Empty;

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
