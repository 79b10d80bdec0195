using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// In a large cluster, a few nodes (the voters) monitor all members and report which are alive. This class prevents a
/// member from being declared dead when only the voters have lost contact with it. A node that still receives the
/// member's heartbeats acts as a witness, and reports them to the voters.
/// </summary>
internal sealed class Witnesses(NodeOptions options)
{
    private readonly SortedDictionary<ushort, long> _aliveUntilMicros = [];
    private readonly SortedSet<ushort> _heard = [];

    public bool IsAlive(ushort member) => _aliveUntilMicros.ContainsKey(member);

    /// <summary>A heartbeat has arrived from a member that no voter reports.</summary>
    public void OnUnreportedHeartbeat(ushort from) => _heard.Add(from);

    /// <summary>Treats the member as alive for long enough that a witness can report it.</summary>
    public void KeepAlive(ushort member, Instant now) => _aliveUntilMicros[member] =
        now.MonotonicMicros + ((2 * options.HeartbeatIntervalMs) + options.ProbeTimeoutMs) * Instant.MicrosPerMs;

    public void Send(IEnumerable<ushort> peers, Outbox outbox)
    {
        if (_heard.Count == 0)
            return;
        ushort[] heard = [.. _heard];
        _heard.Clear();
        foreach (ushort peer in peers)
        {
            PeerBuffer to = outbox.Immediate(peer);
            NumberList.Write(to.Begin(PeerMessageKind.MembersHeard, PeerFrame.ControlPartition), heard);
            to.End();
        }
    }

    public bool TryReceive(ReadOnlySpan<byte> body, Instant now, List<ushort> changed)
    {
        var reader = new ByteReader(body);
        ushort[] members = NumberList.Read(ref reader);
        if (!reader.IsFullyRead)
            return false;
        changed.AddRange(members.Where(member => !IsAlive(member)));
        foreach (ushort member in members)
            KeepAlive(member, now);
        return true;
    }

    public void Expire(Instant now, List<ushort> changed)
    {
        if (_aliveUntilMicros.Count == 0)
            return;
        foreach ((ushort member, long untilMicros) in _aliveUntilMicros.ToArray())
        {
            if (now.MonotonicMicros >= untilMicros && _aliveUntilMicros.Remove(member))
                changed.Add(member);
        }
    }
}
