namespace Torc.Node.Clients.PubSub;

/// <summary>
/// The clients that track key prefixes (CLIENT TRACKING with BCAST). Changes that the broker processes together are
/// batched into one invalidation message per prefix.
/// </summary>
/// <param name="seed">The hash seed, which differs each time the node starts.</param>
internal sealed class TrackedPrefixes(ulong seed)
{
    /// <summary>Replaces the client ID if several clients changed a key within one batch.</summary>
    public const long SeveralAuthors = -1;

    private readonly NameComparer _comparer = new(seed);
    private readonly List<Group> _groups = [];

    public int Count => _groups.Count;

    public void Add(Subscriber client, ReadOnlySpan<byte> prefix)
    {
        Group? group = null;
        foreach (Group known in _groups)
        {
            if (prefix.SequenceEqual(known.Prefix))
                group = known;
        }
        if (group is null)
            _groups.Add(group = new Group(prefix.ToArray(), new Dictionary<byte[], long>(_comparer)));
        group.Clients.Add(client);
    }

    public void Remove(Subscriber client)
    {
        foreach (Group group in _groups)
            group.Clients.Remove(client);
        _groups.RemoveAll(static group => group.Clients.Count == 0);
    }

    public bool Covers(ReadOnlySpan<byte> key)
    {
        foreach (Group group in _groups)
        {
            if (key.StartsWith(group.Prefix))
                return true;
        }
        return false;
    }

    /// <summary>Records that a key has changed.</summary>
    /// <param name="key">The changed key.</param>
    /// <param name="author">The ID of the local client that changed the key, or 0 if no local client did.</param>
    public void OnChanged(ReadOnlySpan<byte> key, long author)
    {
        foreach (Group group in _groups)
        {
            if (!key.StartsWith(group.Prefix))
                continue;
            Dictionary<byte[], long>.AlternateLookup<ReadOnlySpan<byte>> changed =
                group.Changed.GetAlternateLookup<ReadOnlySpan<byte>>();
            changed[key] = changed.TryGetValue(key, out long before) && before != author ? SeveralAuthors : author;
        }
    }

    /// <summary>Reports and clears the changes since the last call.</summary>
    /// <param name="notify">
    /// Called for each prefix that has changes, with its clients and a map from changed keys to the clients that wrote
    /// them.
    /// </param>
    public void Drain(Action<IReadOnlyCollection<Subscriber>, Dictionary<byte[], long>> notify)
    {
        foreach (Group group in _groups)
        {
            if (group.Changed.Count == 0)
                continue;
            notify(group.Clients, group.Changed);
            group.Changed.Clear();
        }
    }

    private sealed record Group(byte[] Prefix, Dictionary<byte[], long> Changed)
    {
        public HashSet<Subscriber> Clients { get; } = [];
    }
}
