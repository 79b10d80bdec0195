namespace Torc.Core.Repair;

/// <summary>
/// Maintains the Merkle tree of one keyspace of one partition. The tree is built by scanning the rows in hash order,
/// one range at a time, while writes continue. It is then updated on every write, and rebuilt with more levels when the
/// row count outgrows it.
/// </summary>
/// <remarks>
/// Invariant: if <see cref="Tree"/> is not null, it covers exactly the rows that are currently stored. A build in
/// progress covers exactly the rows below the scan position. A write below that position is applied to the new tree
/// immediately, and the scan picks up any other write later.
/// </remarks>
public sealed class PartitionTree
{
    private MerkleTree? _building;
    private ulong _reached;

    /// <param name="isEmpty">Whether no rows are stored, in which case no scan is needed.</param>
    public PartitionTree(bool isEmpty) => Tree = isEmpty ? new MerkleTree(MerkleTree.DepthMin) : null;

    /// <summary>The current tree, or null until the first build finishes.</summary>
    public MerkleTree? Tree { get; private set; }

    public bool IsBuilding => _building is not null;

    /// <summary>The hash at which the next range of the scan begins.</summary>
    public ulong ScanPosition => _reached;

    /// <summary>Whether the tree is missing or too shallow for the given row count, and so must be built.</summary>
    public bool NeedsBuild(long rows) => Tree is null || MerkleTree.DepthFor(rows) > Tree.Depth;

    /// <summary>Records that a key's row hash has changed. A row hash of 0 means that there is no row.</summary>
    public void Change(ulong keyHash, ulong before, ulong after)
    {
        Tree?.Change(keyHash, before ^ after);
        if (_building is not null && keyHash < _reached)
            _building.Change(keyHash, before ^ after);
    }

    public void BeginBuild(long rows)
    {
        _building = new MerkleTree(MerkleTree.DepthFor(rows));
        _reached = 0;
    }

    /// <summary>Discards the build in progress, and keeps the current tree.</summary>
    public void AbandonBuild() => _building = null;

    /// <summary>Adds a scanned row of the range that begins at <see cref="ScanPosition"/> to the new tree.</summary>
    public void AddScannedRow(ulong keyHash, ulong rowHash) => _building!.Change(keyHash, rowHash);

    /// <summary>
    /// Moves the scan position to <paramref name="end"/>, or finishes the build if that is 0. All rows of the range
    /// must have been passed to <see cref="AddScannedRow"/>, with no write between the first of them and this call.
    /// </summary>
    public void OnRangeScanned(ulong end)
    {
        Check.That(HashRange.IsNonEmpty(_reached, end));
        _reached = end;
        if (end != 0)
            return;
        Tree = _building;
        _building = null;
    }
}
