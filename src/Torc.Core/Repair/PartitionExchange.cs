namespace Torc.Core.Repair;

public enum ExchangeStep
{
    /// <summary>
    /// Request the roots of the peer's trees, and pass them to <see cref="PartitionExchange.OnPeerRoots"/>.
    /// </summary>
    AskRoots,

    /// <summary>
    /// Request the children of the nodes in <see cref="PartitionExchange.NodesToExpand"/> from the peer, and pass them to
    /// <see cref="PartitionExchange.OnPeerNodes"/>.
    /// </summary>
    AskNodes,

    /// <summary>
    /// Some leaves differ, perhaps only because of writes in flight. Either wait for those and call
    /// <see cref="PartitionExchange.Recheck"/>, or call <see cref="PartitionExchange.ListDifferences"/>.
    /// </summary>
    Settle,

    /// <summary>
    /// Request the peer's listing of <see cref="PartitionExchange.Keyspace"/> from <see cref="PartitionExchange.From"/>
    /// to <see cref="PartitionExchange.To"/>, and pass it to <see cref="PartitionExchange.PeerListed"/>.
    /// </summary>
    AskPeer,

    /// <summary>
    /// Scan the same range of the local store, and pass the result to <see cref="PartitionExchange.LocalListed"/>.
    /// </summary>
    ScanLocal,

    /// <summary>
    /// Fetch the rows counted by <see cref="PartitionExchange.FetchCount"/> from the peer, merge them durably, and then
    /// call <see cref="PartitionExchange.RowsMerged"/>.
    /// </summary>
    FetchRows,

    Finished,
}

/// <summary>
/// The state machine of an anti-entropy exchange, which pulls one peer's rows of a partition into the local replica. It
/// visits each keyspace in hash order, one bounded range at a time. If both sides have Merkle trees, it visits only the
/// ranges in which the trees differ. After <see cref="ExchangeStep.Finished"/>, the local replica has merged every row
/// that the peer had when the exchange began.
/// <code>
///  AskRoots ──OnPeerRoots──► AskNodes ──OnPeerNodes──► (level after level) ──► for each range that differs:
///                               ▲                               │
///                               └──────Recheck────── Settle ◄───┘ if wanted; ListDifferences continues
///
///  AskPeer ──PeerListed──► ScanLocal ──LocalListed──► FetchRows ──RowsMerged──► next range or keyspace ──► Finished
///                              ▲                          │
///                              └── the peer's listing reaches further than the local one
/// </code>
/// </summary>
/// <remarks>
/// An exchange only pulls. The peer runs its own exchange for the rows that it lacks, so neither side has to trust or
/// wait for the other's progress. After a lost link or a restart of the peer, the exchange must start over, because the
/// peer's data before the cursor may have changed. The system keyspace comes first, so that a FLUSHDB is known before
/// the rows that it deleted arrive.
/// </remarks>
public sealed class PartitionExchange : IDisposable
{
    private readonly RangeListing _remote = new();
    private readonly List<int> _toFetch = [];
    private readonly List<int> _toPrune = [];
    private readonly byte[] _keyspaces;
    private readonly IOwnTrees? _trees;
    private readonly bool _onlyTrees;
    private readonly TreeDescent _descent = new();
    private readonly PeerRoot[] _peerRoots;
    private int _keyspaceIndex = -1;
    private int _rangeIndex;
    private ulong _remoteEnd, _stepEnd; // where the peer's listing ends, and the range that both listings cover

    /// <param name="partition">The partition to repair.</param>
    /// <param name="peer">The node ID of the replica to pull from.</param>
    /// <param name="keyspaces">
    /// The keyspaces in the order in which to exchange them, starting with the system keyspace.
    /// </param>
    /// <param name="trees">The local Merkle trees, or null to list all rows.</param>
    /// <param name="onlyTrees">
    /// Whether to skip a keyspace for which either side has no tree, instead of listing all its rows. The exchange then
    /// no longer guarantees that it has pulled every row.
    /// </param>
    public PartitionExchange(int partition, ushort peer, ReadOnlySpan<byte> keyspaces, IOwnTrees? trees = null, bool onlyTrees = false)
    {
        Check.That(!keyspaces.IsEmpty);
        Partition = partition;
        Peer = peer;
        _keyspaces = keyspaces.ToArray();
        _peerRoots = new PeerRoot[keyspaces.Length];
        _trees = trees;
        _onlyTrees = onlyTrees;
        Step = ExchangeStep.AskRoots;
        if (trees is null)
            NextKeyspace();
    }

    public int Partition { get; }

    public ushort Peer { get; }

    public ExchangeStep Step { get; private set; }

    /// <summary>
    /// Whether the exchange stops at <see cref="ExchangeStep.Settle"/> before it lists rows. A listing may need a disk
    /// read for each row on both sides, whereas trees are in memory.
    /// </summary>
    public bool Settles { get; init; }

    /// <summary>Limits the exchange to the rows with one key hash. It then compares no trees.</summary>
    public (byte Keyspace, ulong Hash)? OnlyKey { get; init; }

    /// <summary>The number of rechecks so far in the current keyspace.</summary>
    public int Rechecks { get; private set; }

    /// <summary>The keyspace of the current range.</summary>
    public byte Keyspace => _keyspaces[_keyspaceIndex];

    /// <summary>First hash of the current range.</summary>
    public ulong From { get; private set; }

    /// <summary>The exclusive end of the current range, or 0 for the end of the hash space.</summary>
    public ulong To { get; private set; }

    /// <summary>The level of the nodes in <see cref="NodesToExpand"/>.</summary>
    public int Level => _descent.Level;

    /// <summary>The tree nodes whose children must be requested next.</summary>
    public ReadOnlySpan<int> NodesToExpand => _descent.NodesToExpand;

    /// <summary>Whether a keyspace was skipped because a tree was not available.</summary>
    public bool SkippedKeyspace { get; private set; }

    /// <summary>
    /// Whether the peer's first reply reported its replica as in sync. <see cref="CompletionRule"/> needs this.
    /// </summary>
    public bool PeerWasInSync { get; private set; }

    /// <summary>The number of rows to fetch. <see cref="KeyToFetch"/> returns their keys by index.</summary>
    public int FetchCount => _toFetch.Count;

    /// <summary>
    /// The indexes of the rows in the last <see cref="LocalListed"/> listing that the peer does not have. Their data at
    /// or below <see cref="ExchangeWatermarks.PruneBelow"/> was deleted, and the peer has collected the tombstones. The
    /// list is empty if that timestamp is 0.
    /// </summary>
    public IReadOnlyList<int> ToPrune => _toPrune;

    /// <summary>
    /// The tombstone GC watermarks that apply to this exchange. They are zero until the peer's roots arrive.
    /// </summary>
    public ExchangeWatermarks Watermarks { get; private set; }

    /// <summary>Rows compared and rows fetched so far, for progress and metrics.</summary>
    public long RowsCompared { get; private set; }

    public long RowsFetched { get; private set; }

    /// <summary>Bytes of the peer's roots, nodes and listings.</summary>
    public long BytesCompared { get; private set; }

    public ReadOnlySpan<byte> KeyToFetch(int index) => _remote.KeyOf(_toFetch[index]);

    public RangeEntry EntryToFetch(int index) => _remote[_toFetch[index]];

    /// <summary>
    /// Accepts the peer's roots, in the format of <see cref="PeerRoot"/>. Returns false if they are malformed.
    /// </summary>
    public bool OnPeerRoots(bool peerIsInSync, ReadOnlySpan<byte> roots, in ExchangeWatermarks watermarks = default)
    {
        Check.That(Step == ExchangeStep.AskRoots);
        BytesCompared += roots.Length;
        if (!PeerRoot.TryReadAll(roots, _keyspaces, _peerRoots))
            return false;
        PeerWasInSync = peerIsInSync;
        Watermarks = watermarks;
        if (OnlyKey is not { } key)
        {
            NextKeyspace();
            return true;
        }
        _keyspaceIndex = Array.IndexOf(_keyspaces, key.Keyspace);
        (From, To) = (key.Hash, unchecked(key.Hash + 1));
        Step = ExchangeStep.AskPeer;
        return true;
    }

    /// <summary>
    /// Accepts the 8-byte hashes of the children of the nodes in <see cref="NodesToExpand"/>. <paramref name="answered"/> is
    /// false if the peer currently has no such tree.
    /// </summary>
    public void OnPeerNodes(bool answered, ReadOnlySpan<byte> hashes)
    {
        Check.That(Step == ExchangeStep.AskNodes);
        BytesCompared += hashes.Length;
        MerkleTree? own = null;
        bool compared = answered && _trees!.TryGetTree(Keyspace, out own) && _descent.TryAcceptReply(hashes, own);
        if (!compared)
            WithoutTree();
        else if (_descent is { IsFinished: true, Ranges.Count: > 0 } && Settles)
            Step = ExchangeStep.Settle;
        else if (_descent.IsFinished)
            FirstRange();
    }

    /// <summary>Compares the differing leaves again.</summary>
    public void Recheck()
    {
        Check.That(Step == ExchangeStep.Settle);
        Rechecks++;
        _descent.Recheck();
        Step = ExchangeStep.AskNodes;
    }

    /// <summary>Goes on to list the rows of the differing leaves.</summary>
    public void ListDifferences()
    {
        Check.That(Step == ExchangeStep.Settle);
        FirstRange();
    }

    /// <summary>
    /// Accepts the peer's listing of [<see cref="From"/>, end). Returns false if the listing is malformed or unusable,
    /// in which case the caller must abandon the exchange.
    /// </summary>
    public bool PeerListed(ulong end, bool peerIsInSync, ReadOnlySpan<byte> listing)
    {
        Check.That(Step == ExchangeStep.AskPeer);
        BytesCompared += listing.Length;
        if (!HashRange.IsNonEmpty(From, end) || HashRange.NearerEnd(end, To) != end || !_remote.TryDecode(listing, From, end))
            return false;
        // The peer is no longer in sync, for example after corruption, so a row that it omits may be lost rather than
        // deleted.
        if (Prunes && !peerIsInSync)
            return false;
        if (_trees is null && _keyspaceIndex == 0 && From == 0)
            PeerWasInSync = peerIsInSync;
        _remoteEnd = end;
        if (_remote.Count > 0 || Prunes)
            Step = ExchangeStep.ScanLocal;
        else
            Advance(end);
        return true;
    }

    /// <summary>
    /// Accepts the sorted local rows of [<see cref="From"/>, end), and finds the differences in the range that both
    /// listings cover.
    /// </summary>
    public void LocalListed(ulong end, RangeListing local)
    {
        Check.That(Step == ExchangeStep.ScanLocal && HashRange.IsNonEmpty(From, end));
        _stepEnd = HashRange.NearerEnd(end, _remoteEnd);
        _toFetch.Clear();
        int own = 0;
        for (int index = 0; index < _remote.Count; index++)
        {
            RangeEntry theirs = _remote[index];
            if (!HashRange.Contains(From, _stepEnd, theirs.Hash))
                continue;
            RowsCompared++;
            while (own < local.Count && local.CompareKeys(own, _remote, index) < 0)
                own++;
            bool isHeld = own < local.Count && local.CompareKeys(own, _remote, index) == 0;
            bool isSame = isHeld && local[own].MaxVersion == theirs.MaxVersion && local[own].Digest == theirs.Digest;
            if (!isSame && (isHeld || !IsUserKeyspace || !Watermarks.Skips(theirs)))
                _toFetch.Add(index);
        }
        FindPruned(local);
        if (_toFetch.Count > 0)
            Step = ExchangeStep.FetchRows;
        else
            Advance(_stepEnd);
    }

    /// <summary>
    /// Advances after every row to fetch has been merged durably, or was found to be missing on the peer.
    /// </summary>
    public void RowsMerged()
    {
        Check.That(Step == ExchangeStep.FetchRows);
        RowsFetched += _toFetch.Count;
        _toFetch.Clear();
        Advance(_stepEnd);
    }

    public void Dispose() => _remote.Dispose();

    /// <summary>Whether the current keyspace holds user data, as all but the first do.</summary>
    private bool IsUserKeyspace => _keyspaceIndex > 0;

    private bool Prunes => Watermarks.PruneBelow > 0 && IsUserKeyspace;

    private void FindPruned(RangeListing local)
    {
        _toPrune.Clear();
        int theirs = 0;
        for (int index = 0; Prunes && index < local.Count; index++)
        {
            while (theirs < _remote.Count && _remote.CompareKeys(theirs, local, index) < 0)
                theirs++;
            bool isTheirs = theirs < _remote.Count && _remote.CompareKeys(theirs, local, index) == 0;
            if (!isTheirs && HashRange.Contains(From, _stepEnd, local[index].Hash))
                _toPrune.Add(index);
        }
    }

    private void Advance(ulong end)
    {
        if (end != _remoteEnd)
        {
            From = end;
            Step = ExchangeStep.ScanLocal;
            return;
        }
        _remote.Clear();
        if (end != To)
        {
            From = end;
            Step = ExchangeStep.AskPeer;
            return;
        }
        _rangeIndex++;
        if (OnlyKey is null)
            NextRange();
        else
            Step = ExchangeStep.Finished;
    }

    private void NextKeyspace()
    {
        while (++_keyspaceIndex < _keyspaces.Length)
        {
            if (_trees is null)
            {
                WithoutTree();
                return;
            }
            PeerRoot theirs = _peerRoots[_keyspaceIndex];
            if (theirs.IsEmpty && !Prunes)
                continue;
            bool isBuilt = _trees.TryGetTree(Keyspace, out MerkleTree? own);
            bool isEqual = theirs.IsEmpty ? isBuilt && own is null : theirs.IsBuilt && isBuilt && own?.Root == theirs.Hash;
            if (isEqual)
                continue;
            if (theirs.IsBuilt && isBuilt && own is not null)
            {
                _descent.Begin(own.Depth, theirs.Depth, bothWays: Prunes);
                Rechecks = 0;
                Step = ExchangeStep.AskNodes;
                return;
            }
            bool holdsNothing = isBuilt && own is null;
            if (_onlyTrees && !holdsNothing)
            {
                SkippedKeyspace = true;
                continue;
            }
            _descent.SelectFullRange();
            FirstRange();
            return;
        }
        Step = ExchangeStep.Finished;
    }

    private void WithoutTree()
    {
        if (_onlyTrees)
        {
            SkippedKeyspace = true;
            NextKeyspace();
            return;
        }
        _descent.SelectFullRange();
        FirstRange();
    }

    private void FirstRange()
    {
        _rangeIndex = 0;
        NextRange();
    }

    private void NextRange()
    {
        if (_rangeIndex == _descent.Ranges.Count)
        {
            NextKeyspace();
            return;
        }
        (From, To) = _descent.Ranges[_rangeIndex];
        Step = ExchangeStep.AskPeer;
    }
}
