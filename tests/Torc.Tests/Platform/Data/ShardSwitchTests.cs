using Torc.Base;
using Torc.Node.Replication.Resharding;
using Torc.Platform.Data;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;
using Torc.Tests.Storage;

namespace Torc.Tests.Platform.Data;

/// <summary>Tests the crash safety of changing a node's shard count, which copies its logs.</summary>
public sealed class ShardSwitchTests
{
    private const int Partitions = 8, Keys = 32;

    private static readonly StorageOptions Options = StoreHarness.Small();

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 1)]
    public void A_power_loss_at_any_step_loses_nothing(int from, int to)
    {
        var random = new SeededRandom(1);
        List<CrashableFolders> images = [];
        CrashableFolders directory = Create(from);
        directory.BeforeMutation = () => images.AddRange(
            directory.Crash(random, CrashMode.DropUnsynced), directory.Crash(random, CrashMode.KeepSubset));
        directory.Start(to);
        directory.BeforeMutation();

        images.Select(static image => ((int)image.Identity.ShardCount, image.Identity.IsSwitchingShards)).Distinct()
            .ShouldBe([(from, false), (to, true), (to, false)]);
        foreach (CrashableFolders image in images)
        {
            int count = random.Chance(0.5) ? from : to; // the operator may have changed the setting back
            image.Start(count);
            ShouldBeComplete(image, count);
        }
    }

    [Fact]
    public void A_disk_that_fills_up_during_the_copy_leaves_the_old_shards()
    {
        CrashableFolders directory = Create(2);
        directory.BeforeMutation = () =>
        {
            if (directory.Disks.Count == 5)
                directory.Disks[^1].CapacityBytes = 1_000;
        };

        Should.Throw<CopyRefusedException>(() => directory.Start(3)).Message.ShouldStartWith("the disk became full");

        ShouldBeComplete(directory, 2);
    }

    [Theory]
    [InlineData(4)] // while the second new folder is created
    [InlineData(20)] // during the copy
    public void A_disk_error_before_the_commit_point_leaves_the_old_shards(int mutation)
    {
        CrashableFolders directory = Create(2);
        directory.BeforeMutation = () =>
        {
            if (--mutation == 0)
                throw new DiskFailedException("No space left on device");
        };

        Should.Throw<CopyRefusedException>(() => directory.Start(3)).Message.ShouldBe("No space left on device");

        ShouldBeComplete(directory, 2);
    }

    [Fact]
    public void Canceling_at_any_read_leaves_only_the_old_shards()
    {
        int reads = 0;
        Create(2).Start(3, () => ++reads < 0);
        reads.ShouldBeGreaterThan(10);

        for (int stopAt = 0; stopAt < reads; stopAt++)
        {
            CrashableFolders directory = Create(2);
            int left = stopAt;
            Should.Throw<OperationCanceledException>(() => directory.Start(3, () => left-- <= 0));
            ShouldBeComplete(directory, 2);
        }
    }

    private static Name NameOf(int key) => new(0, (ushort)(key % Partitions), $"key{key}");

    private static Row RowOf(int key) => new(RecordFlags.None, 1, $"{key}".PadRight(400, 'v'));

    private static IEnumerable<int> KeysOf(int shard, int count) =>
        Enumerable.Range(0, Keys).Where(key => NameOf(key).Partition % count == shard);

    private static StoreHarness Open(CrashableFolders directory, int shard) =>
        new(directory.Open(ShardSwitch.FolderOf(shard)), Options with { ShardIndex = shard });

    private static CrashableFolders Create(int count)
    {
        var directory = new CrashableFolders(new CrashableDisk(), []);
        directory.Save(DataDirectory.CreateIdentity(new("", (ushort)count, Options.SegmentBytes), new SeededRandom(1)));
        for (int shard = 0; shard < count; shard++)
        {
            using StoreHarness store = Open(directory, shard);
            foreach (int key in KeysOf(shard, count))
                store.Put(NameOf(key), RowOf(key));
            store.Flush();
        }
        return directory;
    }

    private static void ShouldBeComplete(CrashableFolders directory, int count)
    {
        ((int)directory.Identity.ShardCount, directory.Identity.IsSwitchingShards).ShouldBe((count, false));
        directory.Names.ShouldBe(Enumerable.Range(0, count).Select(ShardSwitch.FolderOf));
        for (int shard = 0; shard < count; shard++)
        {
            using StoreHarness store = Open(directory, shard);
            store.Report.LogProvedComplete.ShouldBeTrue();
            foreach (int key in KeysOf(shard, count))
                store.Get(NameOf(key)).ShouldBe(RowOf(key));
        }
    }

    /// <summary>
    /// Models each folder as a separate crashable disk. The folder's directory entry is a file on the root disk, whose
    /// length is the one-based index of the folder's disk.
    /// </summary>
    private sealed class CrashableFolders(CrashableDisk root, List<CrashableDisk> disks) : ILogFolders
    {
        public Action? BeforeMutation { get; set; }

        public List<CrashableDisk> Disks => disks;

        public Identity Identity => IdentityFile.Read(root, "data")!;

        public IEnumerable<string> Names => root.List().Select(static file => file.Name)
            .Except([IdentityFile.FileName, IdentityFile.TemporaryName]);

        public void Start(int count, Func<bool>? isCanceled = null)
        {
            root.BeforeMutation = _ => BeforeMutation?.Invoke();
            var resharder = new Resharder(Options, Partitions, default) { IsCanceled = isCanceled };
            new ShardSwitch(this, Save).Run(Identity, count, resharder.Run);
        }

        public void Save(Identity identity) =>
            ReplacedFile.Write(root, IdentityFile.FileName, IdentityFile.Encode(identity));

        public CrashableFolders Crash(SeededRandom random, CrashMode mode)
        {
            var options = new CrashOptions { Mode = mode, TearSectors = true };
            return new(root.CrashClone(random, options), disks.ConvertAll(disk => disk.CrashClone(random, options)));
        }

        public bool Exists(string name) => root.List().Any(file => file.Name == name);

        public IDisk Open(string name)
        {
            if (!Exists(name))
            {
                disks.Add(new CrashableDisk { BeforeMutation = _ => BeforeMutation?.Invoke() });
                root.Create(name, disks.Count, out IDiskFile? entry);
                entry!.Sync();
                root.SyncDirectory();
            }
            int number = (int)root.List().Single(file => file.Name == name).Length;
            return number == 0 ? new CrashableDisk() : disks[number - 1];
        }

        public void Delete(string name)
        {
            if (!Exists(name))
                return;
            IDisk folder = Open(name);
            foreach (DiskFileInfo file in folder.List())
                folder.Delete(file.Name);
            root.Delete(name);
            root.SyncDirectory();
        }

        public void Rename(string from, string to)
        {
            Exists(to).ShouldBeFalse();
            root.Rename(from, to);
            root.SyncDirectory();
        }
    }
}
