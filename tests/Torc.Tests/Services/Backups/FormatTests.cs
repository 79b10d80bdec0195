using System.Text;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// Freezes the backup file formats. Later versions must read existing backups, so a change needs a new format number.
/// </summary>
public sealed class FormatTests
{
    private const string Log = """{"index":1,"endOffset":4200,"whole":[1,3],"segments":[{"name":"s","sequence":1,"bytes":104,"pieces":[{"name":"p","offset":0,"bytes":104}]}]}""";

    [Fact]
    public void The_backup_file_formats_are_frozen()
    {
        var log = new ShardSnapshot(1, 4200, [1, 3], [new StoredSegment("s", 1, 104, [new SegmentPiece("p", 0, 104)])]);
        ShouldBe(new NodeSnapshot("n", 2, 5, 4096, [1], [log]), $$"""{"folder":"n","id":2,"takenMs":5,"segmentBytes":4096,"map":"AQ==","shards":[{{Log}}]}""");
        ShouldBe(
            new ArchiveRange(5, 6, [new ArchivedMap(6, [1])], [new ShardArchiveRange(64, [2], log)]),
            $$"""{"fromMs":5,"toMs":6,"maps":[{"atMs":6,"map":"AQ=="}],"shards":[{"fromOffset":64,"marks":"Ag==","log":{{Log}}}]}""");
        ShouldBe(new Manifest("i", 1, 2, true, [new NodeOutcome("n", 2, "a", 3, 4, "")], [7]),
            """{"id":"i","askedMs":1,"endedMs":2,"isScheduled":true,"nodes":[{"folder":"n","id":2,"address":"a","bytes":3,"sentBytes":4,"problem":"","damage":"","isUnderWay":false,"doneBytes":0,"toldMs":0}],"uncovered":[7]}""");
        ShouldBe(new BackupRequest("i", 1, false), """{"id":"i","askedMs":1,"isScheduled":false}""");
        ShouldBe(new Verification("i", 1, 2, ["p"]), """{"id":"i","begunMs":1,"bytes":2,"problems":["p"]}""");
        ShouldBe(new BackupPolicy(1, 2, true), """{"everyMs":1,"keepMs":2,"archives":true}""");
        TimeMarks.Encode([new TimeMark(300, 64), new TimeMark(301, 200)]).ShouldBe([0xAC, 0x02, 64, 1, 0x88, 0x01]);
        new ArchiveFile(5, 6).PathIn("n").ShouldBe("nodes/n/archive/0000000000006-0000000000005.json");
        new ArchiveFile(5, 5).PathIn("n").ShouldBe("nodes/n/archive/0000000000005-base.json");
        TimeFormat.BackupId(86_400_250).ShouldBe("19700102T000000.250Z");
    }

    /// <summary>
    /// HintsSettledMs is the time by which a shard had delivered all hinted handoffs that its log no longer contains.
    /// Backups from older versions lack it.
    /// </summary>
    [Fact]
    public void HintsSettledMs_is_an_optional_member() => ShouldBe(
        new NodeSnapshot("n", 2, 5, 4096, [1], [new ShardSnapshot(0, 64, [], []) { HintsSettledMs = 9 }]),
        """{"folder":"n","id":2,"takenMs":5,"segmentBytes":4096,"map":"AQ==","shards":"""
        + """[{"index":0,"endOffset":64,"whole":[],"segments":[],"hintsSettledMs":9}]}""");

    [Fact]
    public void Every_changed_byte_and_every_truncation_is_detected()
    {
        var policy = new BackupPolicy(1_000, 2_000, true);
        byte[] file = ChecksummedJson.Encode(policy);
        for (int offset = 0; offset < file.Length; offset++)
        {
            byte[] flipped = [.. file], truncated = file[..offset];
            flipped[offset] ^= 1;
            Should.Throw<CorruptFileException>(() => ChecksummedJson.Decode<BackupPolicy>(flipped, "f"), $"byte {offset}");
            Should.Throw<CorruptFileException>(() => ChecksummedJson.Decode<BackupPolicy>(truncated, "f"), $"cut at {offset}");
        }
    }

    [Theory]
    [InlineData("90s", "90s")]
    [InlineData("120m", "2h")]
    [InlineData("6H", "6h")]
    [InlineData("6M", null)]
    [InlineData("7d", "7d")]
    [InlineData("0s", null)]
    [InlineData("-1h", null)]
    [InlineData("5", null)]
    [InlineData("", null)]
    [InlineData("2000000000d", null)]
    public void Durations_are_parsed_and_formatted(string given, string? shown) =>
        (TimeFormat.TryReadDuration(given, out long ms) ? TimeFormat.Duration(ms) : null).ShouldBe(shown);

    private static void ShouldBe<T>(T value, string content)
    {
        byte[] file = ChecksummedJson.Encode(value);
        Encoding.UTF8.GetString(file).ShouldBe(
            $$"""{"format":1,"sha256":"{{ChecksummedJson.Checksum(Encoding.UTF8.GetBytes(content))}}","content":{{content}}}""" + "\n");
        ChecksummedJson.Encode(ChecksummedJson.Decode<T>(file, "f")).ShouldBe(file);
    }
}
