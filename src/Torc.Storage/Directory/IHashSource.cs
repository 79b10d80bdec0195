namespace Torc.Storage.Directory;

/// <summary>
/// Provides the full hashes of entries to a <see cref="KeyDirectory"/>. The directory stores only part of each hash,
/// and needs more bits when it splits a region (leaf) whose stored bits no longer distinguish the entries.
/// </summary>
public interface IHashSource
{
    /// <summary>
    /// Gets the 64-bit hash of the key at <paramref name="address"/>. Returns false if the record is not in memory, in
    /// which case the directory postpones the split.
    /// </summary>
    bool TryHashOf(long address, out ulong hash);
}
