namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Records which clients have read which keys, for the <see cref="Tracker"/>. The table is not searched when a client
/// leaves: its ID stays until the key changes, or until other readers of the key need the space.
/// </summary>
/// <param name="seed">The seed for hashing and eviction, which differs each time the node starts.</param>
/// <param name="isTracking">Returns whether the client with a given ID is still tracking.</param>
internal sealed class TrackingTable(ulong seed, Func<long, bool> isTracking)
{
    private const int InitialReaderCapacity = 1;

    private readonly List<TrackedKey> _all = [];
    private readonly Dictionary<byte[], TrackedKey> _byName = new(new NameComparer(seed));
    private readonly SeededRandom _random = new(seed);

    public int Keys => _all.Count;

    public long Items { get; private set; }

    public void Add(ReadOnlySpan<byte> name, long client)
    {
        Dictionary<byte[], TrackedKey>.AlternateLookup<ReadOnlySpan<byte>> lookup =
            _byName.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (!lookup.TryGetValue(name, out TrackedKey? key))
        {
            key = new TrackedKey(name.ToArray(), _all.Count);
            _byName.Add(key.Name, key);
            _all.Add(key);
        }
        if (key.Readers.Contains(client))
            return;
        int before = key.Count;
        if (key.Count == key.Capacity)
            key.Compact(isTracking);
        key.Add(client);
        Items += key.Count - before;
    }

    /// <summary>Removes a key, and returns the IDs of the clients that have read it.</summary>
    public ReadOnlySpan<long> Take(ReadOnlySpan<byte> name)
    {
        if (!_byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out TrackedKey? key))
            return default;
        _byName.Remove(key.Name);
        TrackedKey last = _all[^1];
        _all[key.Index] = last;
        last.Index = key.Index;
        _all.RemoveAt(_all.Count - 1);
        Items -= key.Count;
        return key.Readers;
    }

    /// <summary>Returns a random key to evict. The table must not be empty.</summary>
    public byte[] PickKeyToEvict() => _all[_random.Below(_all.Count)].Name;

    public void Clear()
    {
        _all.Clear();
        _byName.Clear();
        Items = 0;
    }

    private sealed class TrackedKey(byte[] name, int index)
    {
        private long[] _readers = new long[InitialReaderCapacity];

        public byte[] Name => name;

        public int Index { get; set; } = index;

        public int Count { get; private set; }

        public int Capacity => _readers.Length;

        public ReadOnlySpan<long> Readers => _readers.AsSpan(0, Count);

        public void Add(long client)
        {
            if (Count == _readers.Length)
                Array.Resize(ref _readers, Count * 2);
            _readers[Count++] = client;
        }

        public void Compact(Func<long, bool> isTracking)
        {
            int kept = 0;
            foreach (long reader in Readers)
            {
                if (isTracking(reader))
                    _readers[kept++] = reader;
            }
            Count = kept;
        }
    }
}
