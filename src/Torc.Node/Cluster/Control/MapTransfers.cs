using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Spreads maps in a large cluster. A node that sees a newer epoch in a heartbeat asks that peer for the difference.
/// Pushing the map over every link, as a small cluster does, would deliver hundreds of kilobytes many times over.
/// </summary>
internal sealed class MapTransfers
{
    private const long AskAgainMicros = 300_000;

    /// <summary>
    /// How many older maps a voter (a node that decides the map) keeps as bases for deltas. All members exchange
    /// heartbeats with the voters and so mostly ask them. The other nodes therefore keep only one older map.
    /// </summary>
    private const int OlderMapsOfVoterMax = 3;

    private readonly List<ClusterMap> _older = [];
    private readonly Dictionary<ulong, byte[]> _deltas = []; // by the epoch of their base
    private ClusterMap? _map;
    private long _nextAskMicros;

    public void OnNewMap(ClusterMap map, ushort self)
    {
        if (_map is not null)
            _older.Add(_map);
        _older.RemoveRange(0, Math.Max(0, _older.Count - (map.Voters.Contains(self) ? OlderMapsOfVoterMax : 1)));
        _map = map;
        _deltas.Clear();
        _nextAskMicros = 0;
    }

    public void OnEpochHeard(ushort from, ulong epoch, Instant now, Outbox outbox)
    {
        if (_map is null || epoch <= _map.Epoch || now.MonotonicMicros < _nextAskMicros)
            return;
        _nextAskMicros = now.MonotonicMicros + AskAgainMicros;
        MapMessages.WriteRequest(outbox.Immediate(from), _map.Epoch);
    }

    /// <summary>
    /// Answers a map request with a delta if this node still has the requester's map, and otherwise with the full map.
    /// Returns false if the request is malformed.
    /// </summary>
    public bool TryAnswer(ushort from, ReadOnlySpan<byte> request, Outbox outbox)
    {
        var reader = new ByteReader(request);
        ulong epoch = reader.ReadUInt64();
        if (!reader.IsFullyRead || _older.Find(map => map.Epoch == epoch) is not { } theirs)
            return MapMessages.TryAnswer(request, _map, from, outbox);
        if (!_deltas.TryGetValue(epoch, out byte[]? delta))
        {
            using var bytes = new ByteWriter();
            MapDelta.Encode(theirs, _map!, bytes);
            delta = _deltas[epoch] = bytes.Written.ToArray();
        }
        outbox.Immediate(from).Begin(PeerMessageKind.NewerMap, PeerFrame.ControlPartition).Write(delta);
        outbox.Immediate(from).End();
        return true;
    }
}
