using Torc.Core.Maps;
using Torc.Node.Commands;
using Torc.Node.HotKeys.Finding;
using Torc.Node.Shards;

namespace Torc.Node.HotKeys.Taming;

/// <param name="Keys">Tamed now.</param>
/// <param name="Reads">Since the start: those that needed no way to the replicas of their own.</param>
/// <param name="Writes">The same of plain writes.</param>
/// <param name="Increments">The same of INCR and its kin.</param>
public readonly record struct TamingCounts(int Keys, long Reads, long Writes, long Increments)
{
    public static TamingCounts operator +(TamingCounts left, TamingCounts right) =>
        new(left.Keys + right.Keys, left.Reads + right.Reads, left.Writes + right.Writes, left.Increments + right.Increments);
}

/// <summary>
/// The keys of a shard that are hot by the requests of this node's own clients. What waits for one goes on at the end of a turn: so all requests of the turn go together, and
/// nothing begins inside the operation that has just ended.
/// </summary>
internal sealed class TamedKeys(Shard shard, KeyWatch watch)
{
    private readonly Dictionary<ulong, TamedKey> _byId = [];
    private readonly List<TamedKey> _all = [];
    private readonly Stack<TamedKey> _free = new();
    private readonly Queue<TamedKey> _due = new();

    public bool IsEmpty => _byId.Count == 0;

    /// <summary>Read from anywhere.</summary>
    public TamingCounts Counts => new(_all.Count, SparedReads, SparedWrites, SparedIncrements);

    public long SparedReads { get; set; }

    public long SparedWrites { get; set; }

    public long SparedIncrements { get; set; }

    /// <summary>Requests that wait for a set of changes, and are in no table meanwhile.</summary>
    public int Deferred { get; set; }

    /// <summary>A request for a key that is hot by its like is about to run.</summary>
    public void OnHot(Request request, Heat heat)
    {
        HotKeyOptions options = shard.Options.HotKeys;
        if (!options.Tames || shard.View is not { Refusal: null, Map.Level: >= ClusterLevel.HotKeys })
            return;
        if (!(heat == Heat.Reads ? SharedReads.IsWorthIt(shard, request) : ChangeLane.IsWorthIt(shard, request)))
            return;
        if (!_byId.TryGetValue(request.GateKey, out TamedKey? key))
        {
            if (_all.Count >= options.KeysMax)
                return;
            key = _free.TryPop(out TamedKey? free) ? free : new TamedKey(shard, this);
            key.Become(request);
            _byId.Add(key.Id, key);
            _all.Add(key);
        }
        if (!key.Is(request))
            return;
        key.OnHot(heat, shard.Deadline(options.CoolingMs));
        watch.Sketch.Mark(key.Id, isTamed: true);
    }

    /// <summary>True: the request waits with others of its key, or has gone its way.</summary>
    public bool TryTake(Request request) => _byId.TryGetValue(request.GateKey, out TamedKey? key) && key.Is(request) && key.TryTake(request);

    /// <summary>The key has something to do before the turn ends.</summary>
    public void Wake(TamedKey key)
    {
        if (key.IsDue)
            return;
        key.IsDue = true;
        _due.Enqueue(key);
    }

    public void OnTurnEnding()
    {
        while (_due.TryDequeue(out TamedKey? key))
        {
            Sample sample = watch.IsDue() ? watch.Begin(key.Keyspace, key.Name, key.HasChanges) : default;
            key.IsDue = false;
            key.GoOn();
            watch.End(sample);
        }
    }

    public void OnTick()
    {
        for (int place = _all.Count - 1; place >= 0; place--)
        {
            TamedKey key = _all[place];
            if (!key.TryEnd())
            {
                Wake(key);
                continue;
            }
            watch.Sketch.Mark(key.Id, isTamed: false);
            _byId.Remove(key.Id);
            _all.RemoveAt(place);
            _free.Push(key);
        }
    }
}
