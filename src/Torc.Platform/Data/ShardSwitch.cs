// Replaces the logs of a data directory with a different number of logs, atomically.
//
//   1. The new logs are built in the folders shard-NN.new. After a crash, the next start deletes them.
//   2. IDENTITY gets the new count and IsSwitchingShards. This is the commit point.
//   3. The new folders replace the old ones. After a crash, the next start continues here.
//   4. The flag is cleared, which leaves a directory that older versions can open.

using System.Globalization;
using Torc.Platform.Settings;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <param name="folders">The subdirectories of the data directory.</param>
/// <param name="save">Replaces the directory's identity durably.</param>
internal sealed class ShardSwitch(ILogFolders folders, Action<Identity> save)
{
    /// <summary>Fills the empty targets and makes them durable, without changing the sources.</summary>
    internal delegate void Copier(IReadOnlyList<IDisk> sources, IReadOnlyList<IDisk> targets);

    internal static string FolderOf(int shard) => string.Create(CultureInfo.InvariantCulture, $"shard-{shard:00}");

    internal static string NewFolderOf(int shard) => FolderOf(shard) + ".new";

    /// <summary>
    /// Completes or undoes an interrupted change, and then changes the count if it differs. After a
    /// <see cref="CopyRefusedException"/>, the directory can be used with the count that it has.
    /// </summary>
    internal void Run(Identity identity, int count, Copier copy)
    {
        if (identity.IsSwitchingShards)
            Complete(identity);
        DeleteNewFolders();
        if (count == identity.ShardCount)
            return;
        try
        {
            copy(Open(identity.ShardCount, FolderOf), Open(count, NewFolderOf));
        }
        catch (Exception error) when (error is CopyRefusedException or OperationCanceledException)
        {
            DeleteNewFolders();
            throw;
        }
        catch (Exception error) when (error is DiskFailedException or IOException or UnauthorizedAccessException)
        {
            DeleteNewFolders();
            throw new CopyRefusedException(error.Message);
        }
        Identity committed = identity with { ShardCount = (ushort)count, IsSwitchingShards = true };
        save(committed);
        Complete(committed);
    }

    private IDisk[] Open(int count, Func<int, string> nameOf) =>
        [.. Enumerable.Range(0, count).Select(nameOf).Select(folders.Open)];

    private void Complete(Identity identity)
    {
        for (int shard = 0; shard < identity.ShardCount; shard++)
        {
            if (!folders.Exists(NewFolderOf(shard)))
                continue;
            folders.Delete(FolderOf(shard));
            folders.Rename(NewFolderOf(shard), FolderOf(shard));
        }
        for (int shard = identity.ShardCount; shard < SettingTable.ShardsMax; shard++)
            folders.Delete(FolderOf(shard));
        save(identity with { IsSwitchingShards = false });
    }

    private void DeleteNewFolders()
    {
        for (int shard = 0; shard < SettingTable.ShardsMax; shard++)
            folders.Delete(NewFolderOf(shard));
    }
}
