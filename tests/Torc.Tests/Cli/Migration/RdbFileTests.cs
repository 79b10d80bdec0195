using System.Text;
using Torc.Base;
using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Text;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Tests.Architecture;

namespace Torc.Tests.Cli.Migration;

public sealed class RdbFileTests
{
    /// <summary>
    /// A file saved by Redis 8.8, with a function library and one small key of each type and encoding.
    /// </summary>
    private static readonly byte[] Saved =
        File.ReadAllBytes(Path.Combine(Repository.Root, "tests/Torc.Tests/testdata/redis-8.8.rdb"));

    [Fact]
    public void Random_keys_survive_a_round_trip_however_the_bytes_arrive()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            var random = new SeededRandom(seed);
            var large = new SavedValue([1], new ValueHead(RowKind.String, 0), new byte[seed < 4 ? 600_000 : 1]);
            KeyRecord[] keys = [.. RandomKeys.Make(random, 20), new(0, large), .. RandomKeys.Make(random, 5)];
            byte[] file = RandomKeys.Export(keys, to => new RdbWriter(bytes => to.Write(bytes.Span), seed % 2 == 0));

            RandomKeys.Describe(Read(file, 1 + random.Below(300))).ShouldBe(RandomKeys.Describe(keys), $"seed {seed}");
        }
    }

    [Fact]
    public void All_keys_are_read_from_a_file_saved_by_Redis()
    {
        List<SourceRecord> records = Read(Saved);

        records.OfType<FunctionRecord>().ShouldHaveSingleItem();
        records.OfType<KeyRecord>().Count().ShouldBe(13);
        foreach (SavedValue value in records.OfType<KeyRecord>().Select(static key => key.Value))
            Encoding.ASCII.GetString(value.Key).ShouldStartWith($"{RdbValues.TypeName(value.Head.Kind)}:");
    }

    [Theory]
    [InlineData("09", "09 01 0161 0102 62 0000 FF", """{"a":"b"}""")] // a zipmap with unused bytes
    [InlineData("0A", "10 10000000 0D000000 0200 000161 03F8 FF", """["a","7"]""")] // a ziplist
    [InlineData("0E", "01 10 10000000 0D000000 0200 000161 03F8 FF", """["a","7"]""")]
    [InlineData("0C", "10 10000000 0D000000 0200 000161 03F8 FF", """{"a":7}""")]
    [InlineData("03", "02 0161 03312E35 0162 FE", """{"a":1.5,"b":"inf"}""")] // scores as text
    public void Old_encodings_are_read(string type, string value, string expected)
    {
        var key = (KeyRecord)Read(OldFile($"FD 10000000 {type} 016B {value}")).Single();

        (TextValue.TryFormat(key.Value), key.Value.Head.ExpiryMs).ShouldBe((expected, 16_000L));
    }

    [Theory]
    [InlineData("00 0161 0162 63 016B 00", "offset 14, key \"k\": RDB type 99 is unknown")]
    [InlineData("00 0161 0162 00 016B 20 61", "offset 14, key \"k\": the file is truncated")]
    [InlineData("00 0161 0162 00 82", "offset 14, after key \"a\": a length is damaged")]
    [InlineData("00 016B 81 7FFFFFFFFFFFFFFF", "offset 9, key \"k\": a value is damaged")]
    public void An_error_names_the_key_and_the_offset(string items, string expected) =>
        Should.Throw<MigrationException>(() => Read(OldFile(items))).Message.ShouldContain(expected);

    [Fact]
    public void A_key_of_an_unknown_module_is_reported_and_the_next_one_is_read() =>
        Read(OldFile("07 016B 81 0000000000000400 0207 050161 00 00 0161 0162")).Select(static one => one.GetType())
            .ShouldBe([typeof(UnsupportedRecord), typeof(KeyRecord)]);

    [Fact]
    public void Every_truncation_and_every_changed_byte_is_refused()
    {
        for (int at = 0; at < Saved.Length; at++)
        {
            byte[] changed = [.. Saved];
            changed[at] ^= 0x40;
            Should.Throw<MigrationException>(() => Read(Saved[..at]), $"cut at {at}");
            Should.Throw<MigrationException>(() => Read(changed), $"changed at {at}");
        }
    }

    [Fact]
    public void A_fuzzed_file_without_a_checksum_gives_valid_values_or_an_error()
    {
        ulong seeds = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? 200_000UL : 3_000;
        int accepted = 0;
        for (ulong seed = 0; seed < seeds; seed++)
        {
            var random = new SeededRandom(seed);
            byte[] file = [.. Saved[..^8], .. new byte[8]];
            for (int left = 1 + random.Below(4); left > 0; left--)
                file[random.Below(file.Length - 8)] = (byte)(random.Chance(0.5) ? random.Below(28) : random.Below(256));
            Exception? error = Record.Exception(() =>
                Read(file).OfType<KeyRecord>().All(static key => key.Value.Head.IsValidValue(key.Value.Bytes)).ShouldBeTrue());
            (error is null or MigrationException).ShouldBeTrue(error is MigrationException ? "" : $"{seed}: {error}");
            accepted += error is null ? 1 : 0;
        }
        accepted.ShouldBeGreaterThan(100);
    }

    private static byte[] OldFile(string items) =>
        [.. "REDIS0004"u8, .. Convert.FromHexString(items.Replace(" ", "")), 0xFF];

    private static List<SourceRecord> Read(byte[] file, int bytesPerRead = int.MaxValue)
    {
        using var stream = new ShortReads(file, bytesPerRead);
        List<SourceRecord> records = [];
        RdbSnapshot.Read(new SourceInput(stream), "dump.rdb", isFile: true, records.Add);
        return records;
    }

    private sealed class ShortReads(byte[] bytes, int bytesPerRead) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, bytesPerRead)]);
    }
}
