using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Placement;
using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Storage.Disk;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Platform.Data;

/// <summary>
/// Tests a node's data directory. Its identity file has a random ID of the directory (the birth), a number that is
/// unique to each start (the incarnation), and the cluster's founding members (the first nodes). Its vote file has the
/// node's Paxos state for agreeing on the cluster map.
/// </summary>
public sealed class DataDirectoryTests : IDisposable
{
    private static readonly DataDirectoryOptions DefaultOptions = new("a:7379,b:7379", 2, 1 << 20);
    private readonly TemporaryDirectory _temporary = new();

    private string Data => _temporary.File("data");

    private string Vote => Path.Combine(Data, VoteFile.FileName);

    public void Dispose() => _temporary.Dispose();

    [Theory]
    [InlineData("dump.rdb")]
    [InlineData("appendonly.aof")]
    public void A_directory_with_Redis_data_points_to_the_importer(string name)
    {
        using var redis = new TemporaryDirectory();
        File.WriteAllText(redis.File(name), "");

        Should.Throw<DataDirectoryException>(() => DataDirectory.Open(redis.Path, new("", 1, 1 << 20), new(1)))
            .Message.ShouldContain($"'torc import {redis.File(name)}'");

        Directory.GetFileSystemEntries(redis.Path).ShouldHaveSingleItem();
    }

    [Fact]
    public void Settings_from_the_first_start_persist_and_each_start_has_a_new_incarnation()
    {
        ulong first = Start(DefaultOptions, out Identity made);
        ulong second = Start(DefaultOptions with { ShardCount = 9, SegmentBytes = 2 << 20 }, out Identity found);
        second.ShouldNotBe(first);
        found.ShardCount.ShouldBe((ushort)2);
        found.SegmentBytes.ShouldBe(1 << 20);
        found.Birth.ShouldBe(made.Birth);
    }

    [Fact]
    public void Opening_without_BeginStart_writes_no_identity_file()
    {
        using (Open(DefaultOptions))
        {
        }
        File.Exists(Path.Combine(Data, IdentityFile.FileName)).ShouldBeFalse();
        using DataDirectory again = Open(DefaultOptions with { FirstNodes = "c:1" });
        again.IsNew.ShouldBeTrue();
    }

    [Fact]
    public void The_cluster_map_survives_a_restart()
    {
        using (DataDirectory directory = Open(DefaultOptions))
        {
            directory.RecordStart(new SeededRandom(1));
            directory.SaveMap([1, 2, 3]);
        }
        using DataDirectory again = Open(DefaultOptions);
        again.IsNew.ShouldBeFalse();
        again.Identity.Map.ToArray().ShouldBe([1, 2, 3]);
        again.Identity.StartCounter.ShouldBe((ushort)1);
    }

    [Fact]
    public void A_directory_of_another_cluster_is_refused_and_left_unchanged()
    {
        Start(DefaultOptions, out _);
        byte[] before = File.ReadAllBytes(Path.Combine(Data, IdentityFile.FileName));
        string message = Should.Throw<DataDirectoryException>(() => Open(DefaultOptions with { FirstNodes = "c:7379" })).Message;
        message.ShouldContain("the first nodes a:7379,b:7379");
        message.ShouldContain("Start with --first-nodes");
        File.ReadAllBytes(Path.Combine(Data, IdentityFile.FileName)).ShouldBe(before);
        using DataDirectory own = Open(DefaultOptions);
    }

    [Fact]
    public void The_first_nodes_are_fixed_once_the_cluster_has_formed()
    {
        Start(DefaultOptions, out _);
        DataDirectoryOptions corrected = DefaultOptions with { FirstNodes = "a:7379,c:7379" };
        using (DataDirectory directory = Open(corrected))
        {
            directory.RecordStart(new SeededRandom(1));
            using var map = new ByteWriter();
            Planner.Create(SampleCluster.Nodes(2), 8, 3, SampleCluster.Keyspaces, out _).Encode(map);
            directory.SaveMap(map.Written);
        }
        Start(DefaultOptions with { FirstNodes = "x:1,y:1" }, out Identity later);
        later.FirstNodes.ShouldBe("a:7379,c:7379");
    }

    [Fact]
    public void The_error_for_a_directory_in_use_names_the_process()
    {
        using DataDirectory first = Open(DefaultOptions);
        Should.Throw<DataDirectoryException>(() => Open(DefaultOptions)).Message
            .ShouldBe(
                $"{Data} is in use by {(PortableMode.IsOn ? "another process" : $"process {Environment.ProcessId}")}"
                + ". Stop that node, or start this one with another --data.");
    }

    [Fact]
    public void A_directory_with_foreign_files_is_refused_and_left_unchanged()
    {
        Directory.CreateDirectory(Data);
        File.WriteAllText(Path.Combine(Data, "thesis.txt"), "years of work");
        Should.Throw<DataDirectoryException>(() => Open(DefaultOptions)).Message.ShouldContain("thesis.txt");
        Directory.GetFileSystemEntries(Data).Length.ShouldBe(1);
        Should.Throw<DataDirectoryException>(() => DataDirectory.Open(Path.Combine(Data, "thesis.txt"), DefaultOptions, new SeededRandom(1)))
            .Message.ShouldContain("is a file");
    }

    [Fact]
    public void A_corrupt_identity_file_is_refused_and_left_unchanged()
    {
        Start(DefaultOptions, out _);
        string path = Path.Combine(Data, IdentityFile.FileName);
        byte[] bytes = File.ReadAllBytes(path);
        bytes[20] ^= 1;
        File.WriteAllBytes(path, bytes);
        Should.Throw<DataDirectoryException>(() => Open(DefaultOptions)).Message.ShouldContain("damaged");
        File.ReadAllBytes(path).ShouldBe(bytes);
    }

    [Fact]
    public void A_missing_vote_file_is_reported_and_not_recreated()
    {
        Start(DefaultOptions, out _);
        using (DataDirectory directory = Open(DefaultOptions))
            directory.ReadVote(isAlone: false).ShouldNotBeNull("a new directory gets an initial vote file")
                .Epoch.ShouldBe(0UL);
        File.Delete(Vote);
        using DataDirectory without = Open(DefaultOptions);
        string message = Should.Throw<DataDirectoryException>(() => without.ReadVote(isAlone: false)).Message;
        message.ShouldStartWith($"{Vote} is missing");
        message.ShouldContain("restore it if you can");
        message.ShouldContain("empty data directory");
        File.Exists(Vote).ShouldBeFalse();
        without.ReadVote(isAlone: true).ShouldBeNull("a single node has made no consensus promise to another node");
    }

    [Fact]
    public void A_format_1_directory_may_lack_a_vote_file()
    {
        Start(DefaultOptions, out Identity identity);
        File.WriteAllBytes(Path.Combine(Data, IdentityFile.FileName), IdentityFile.Encode(identity with { Format = 1 }));
        File.Delete(Vote);
        Start(DefaultOptions, out Identity later);
        later.Format.ShouldBe(1U, "an older torc can still read it");
        using DataDirectory again = Open(DefaultOptions);
        again.ReadVote(isAlone: false).ShouldBeNull();
    }

    [Fact]
    public void A_format_1_directory_gets_a_vote_file_when_encryption_is_enabled()
    {
        Start(DefaultOptions, out Identity identity);
        File.WriteAllBytes(Path.Combine(Data, IdentityFile.FileName), IdentityFile.Encode(identity with { Format = 1 }));
        File.Delete(Vote);
        using (DataDirectory directory = Open(DefaultOptions))
        {
            directory.UseKeys(Torc.Tests.Platform.Encryption.TestKeys.Ring(1));
            directory.RecordStart(new SeededRandom(3));
        }
        using DataDirectory again = Open(DefaultOptions);
        again.Identity.Format.ShouldBe(Identity.EncryptedFormat);
        again.ReadVote(isAlone: false)!.Promised.ShouldBe(Ballot.None);
    }

    [Fact]
    public void A_partially_initialized_directory_is_initialized_again()
    {
        Start(DefaultOptions, out _);
        File.Delete(Path.Combine(Data, IdentityFile.FileName));
        File.WriteAllBytes(Path.Combine(Data, VoteFile.TemporaryName), [1]);
        using DataDirectory directory = Open(DefaultOptions);
        directory.IsNew.ShouldBeTrue();
        directory.ReadVote(isAlone: false).ShouldBeNull();
        directory.RecordStart(new SeededRandom(3));
        directory.SaveVote(new AcceptorState(7, 8, Ballot.None, Ballot.None, ReadOnlyMemory<byte>.Empty));
        Directory.GetFiles(Data).Select(Path.GetFileName).Order(StringComparer.Ordinal).ShouldBe(["IDENTITY", "LOCK", "RESERVE", "VOTE"]);
    }

    [Fact]
    public void Shards_have_their_own_directories()
    {
        using DataDirectory directory = Open(DefaultOptions);
        directory.ShardDisk(0).Create("log", 1, out IDiskFile? file).ShouldBe(DiskOutcome.Done);
        file!.Dispose();
        directory.ShardDisk(1).List().ShouldBeEmpty();
        File.Exists(Path.Combine(Data, "shard-00", "log")).ShouldBeTrue();
    }

    private DataDirectory Open(DataDirectoryOptions options) => DataDirectory.Open(Data, options, new SeededRandom(11));

    private ulong Start(DataDirectoryOptions options, out Identity identity)
    {
        using DataDirectory directory = Open(options);
        directory.RecordStart(new SeededRandom(12));
        identity = directory.Identity;
        return identity.Incarnation;
    }
}
