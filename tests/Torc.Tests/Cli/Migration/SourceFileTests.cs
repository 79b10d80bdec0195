using System.Text;
using Torc.Cli.Migration.Sources;
using Torc.Commands.Migration;
using Torc.Core.Maps;
using Torc.Core.Rows;

namespace Torc.Tests.Cli.Migration;

/// <summary>Unusual RDB files that Redis loads, and files that hold only a part of a Redis Cluster.</summary>
public sealed class SourceFileTests : IDisposable
{
    private const string Redis70 = "REDIS0010", Redis8 = "REDIS0012";
    private const string SavedByServer = "FA 056374696D65 0131", FromCluster = "F4 00 01 00";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("torc-test-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("01 016B 00")] // a list
    [InlineData("02 016B 00")] // a set
    [InlineData("04 016B 00")] // a hash
    [InlineData("05 016B 00")] // a sorted set
    [InlineData("12 016B 00")] // a list without listpacks
    [InlineData("14 016B 07 07000000 0000 FF")] // a set in a listpack
    [InlineData("0A 016B 0B 0B000000 0A000000 0000 FF")] // a ziplist
    public void An_empty_collection_is_skipped_with_a_warning(string key) =>
        Read(Save(Redis8, Hex($"{key} 00 0161 0162"))).Select(static record => record.GetType())
            .ShouldBe([typeof(WarningRecord), typeof(KeyRecord)]);

    [Fact]
    public void A_damaged_collection_is_not_mistaken_for_an_empty_one() =>
        Read(Save(Redis8, Hex("14 016B 08 08000000 0100 85 FF"))).Single().ShouldBeOfType<UnsupportedRecord>();

    [Theory]
    [InlineData("16 016B 02 4064 0161 0178 00 0162 0179")]
    [InlineData("17 016B 17 17000000 0600 816102 817802 6401 816202 817902 0001 FF")]
    public void Field_ttls_of_the_previews_of_redis_7_4_are_read(string hash)
    {
        List<string> fields = [];
        KeyRecord key = Read(Save(Redis8, Hex(hash))).ShouldHaveSingleItem().ShouldBeOfType<KeyRecord>();
        for (var field = new ElementReader(RowKind.Hash, key.Value.Bytes, wallMs: 0); field.MoveNext();)
            fields.Add($"{(char)field.Name[0]}={(char)field.Value[0]} {field.ExpiryMs}");

        fields.ShouldBe(["a=x 100", "b=y 0"], ignoreOrder: true);
    }

    [Fact]
    public void Only_a_replication_EOF_mark_or_commands_may_follow_a_snapshot()
    {
        string file = Save(Redis70, Hex("00 0161 0162"));
        File.AppendAllText(file, "0123456789abcdef0123456789abcdef01234567");
        Read(file).ShouldHaveSingleItem().ShouldBeOfType<KeyRecord>();

        File.AppendAllText(file, "8");
        Should.Throw<MigrationException>(() => Read(file)).Message.ShouldContain("followed by 41 bytes");
    }

    [Fact]
    public void A_file_that_grows_between_the_two_passes_is_refused()
    {
        string file = Save(Redis70, Hex("00 0161 0162"));
        var source = new FileSet([new FileSource(file, format: null)], allowsPartial: false);
        source.Read("checking", static _ => { }, spool: null, CancellationToken.None);
        File.AppendAllText(file, "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n");

        Should.Throw<MigrationException>(() => source.Read("importing", static _ => { }, null, CancellationToken.None))
            .Message.ShouldContain("changed during the import");
    }

    [Theory]
    [InlineData(Redis70, "", 1_000, 2)]
    [InlineData(Redis70, "", 10_000, 16)]
    [InlineData(Redis8, FromCluster, 1_000, 2)]
    [InlineData(Redis8, FromCluster, 12, 3)]
    public void One_file_of_a_cluster_is_refused(string header, string items, int keys, int primaries)
    {
        foreach (string file in Shards(header, items, keys, primaries))
            Should.Throw<MigrationException>(() => Read(file)).Message.ShouldContain("part of a Redis Cluster");
    }

    [Fact]
    public void The_files_of_a_cluster_are_accepted_only_together()
    {
        string[] files = Shards(Redis70, "", 5_000, primaries: 8);

        Read(files).Cast<KeyRecord>().Count().ShouldBe(5_000);
        Should.Throw<MigrationException>(() => Read(files[1..])).Message.ShouldContain("part of a Redis Cluster");
        Should.Throw<MigrationException>(() => Read([.. files, files[3]])).Message.ShouldContain("both have keys");
    }

    [Fact]
    public void A_possibly_partial_file_with_few_keys_only_gives_a_warning() =>
        Read(Shards(Redis70, "", 300, primaries: 3)[0])[^1].ShouldBeOfType<WarningRecord>();

    [Theory]
    [InlineData(Redis70, "", "key:{0}")]
    [InlineData(Redis70, "", "{{tenant}}:{0}")]
    [InlineData(Redis8, SavedByServer, "key:{0}:profile_of_the")]
    public void The_file_of_a_standalone_server_gives_no_warning(string header, string items, string pattern)
    {
        foreach (int count in new[] { 0, 1, 30, 100, 256, 1_000 })
        {
            IEnumerable<string> keys = Enumerable.Range(0, count).Select(key => string.Format(null, pattern, key));
            Read(Save(header, [.. Hex(items), .. keys.SelectMany(Item)])).OfType<WarningRecord>().ShouldBeEmpty();
        }
    }

    [Fact]
    public void The_file_of_a_cluster_with_one_primary_is_complete() =>
        Read(Shards(Redis8, FromCluster, 1_000, primaries: 1)).OfType<WarningRecord>().ShouldBeEmpty();

    private static byte[] Hex(string items) => Convert.FromHexString(items.Replace(" ", ""));

    private static byte[] Item(string key) => [0, (byte)key.Length, .. Encoding.ASCII.GetBytes(key), 0];

    private static List<SourceRecord> Read(params string[] paths)
    {
        List<SourceRecord> records = [];
        new FileSet([.. paths.Select(static path => new FileSource(path, format: null))], allowsPartial: false)
            .Read("reading", records.Add, spool: null, CancellationToken.None);
        return records;
    }

    private string[] Shards(string header, string items, int keys, int primaries) =>
    [
        .. Enumerable.Range(0, keys).Select(static key => $"key:{key}")
            .GroupBy(key => Slots.Of(Encoding.ASCII.GetBytes(key)) * primaries / Slots.Count)
            .Select(shard => Save(header, [.. Hex(items), .. shard.SelectMany(Item)])),
    ];

    private string Save(string header, byte[] items)
    {
        string path = Path.Combine(_folder.FullName, $"{_folder.GetFiles().Length}.rdb");
        File.WriteAllBytes(path, [.. Encoding.ASCII.GetBytes(header), .. items, 0xFF, .. new byte[8]]);
        return path;
    }
}
