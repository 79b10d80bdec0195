using System.IO.Hashing;
using System.Text;
using Torc.Base;
using Torc.Cli.Migration.Sources;
using Torc.Commands.Arrays;
using Torc.Commands.Dumps;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;
using Torc.Tests.Architecture;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// An import converts a large collection from an RDB file to Torc's storage format, trees of pages. The trees must be
/// identical whether the collection is spooled through a scratch file or read into memory.
/// </summary>
public sealed class RdbSpoolerTests
{
    private static readonly SpoolOptions Tiny = new(static () => new MemoryStream(), InMemoryBytesMax: 0, BatchBytes: 1);

    private int _spooled;

    [Theory]
    [InlineData(RowKind.Hash)]
    [InlineData(RowKind.Set)]
    [InlineData(RowKind.SortedSet)]
    [InlineData(RowKind.List)]
    [InlineData(RowKind.Stream)]
    [InlineData(RowKind.Array)]
    public void A_long_collection_is_read_in_bounded_batches_and_gives_the_same_trees(RowKind kind)
    {
        for (ulong seed = 0; seed < 3; seed++)
        {
            var random = new SeededRandom(seed);
            var value = new SavedValue([1], new ValueHead(kind, 1_900_000_000_000), Collection(kind, random));
            byte[] file = RandomKeys.Export(
                [new(3, value), .. RandomKeys.Make(random, 5)],
                static to => new RdbWriter(bytes => to.Write(bytes.Span), isForValkey: false));
            using var source = new MemoryStream(file);
            var input = new SourceInput(source);
            using var scratch = new WatchedFile(input);

            Read(input, new SpoolOptions(() => scratch, InMemoryBytesMax: 30_000, BatchBytes: 12_000))
                .ShouldBe(Read(file, spool: null), $"seed {seed}");

            scratch.RetainedBytesMax.ShouldBeInRange(1, file.Length / 4, $"seed {seed}");
            scratch.CanRead.ShouldBeFalse("the reader closes the file");
        }
    }

    [Theory]
    [InlineData("0E", "02 10 10000000 0D000000 0200 000161 03F8 FF 0B 0B000000 0A000000 0000 FF", "List")] // ziplists
    [InlineData("12", "02 02 0A 0A000000 0100 816102 FF 01 0162", "List")] // a listpack and a plain node
    [InlineData("03", "02 0161 03312E35 0162 FE", "SortedSet")] // scores as text
    [InlineData("1C", "02 01 05 01 01 0700000000000000 05 03 0162", "Array")] // an integer and a short string
    [InlineData("1C", "02 00 05 00 0161 05 00 0162", "damaged")]
    [InlineData("02", "03 0161 0162 0161", "damaged")]
    [InlineData("04", "02 0161 0131 0161 0132", "damaged")]
    [InlineData("03", "03 0161 0131 0162 0132 0161 0133", "damaged")]
    [InlineData("03", "02 0161 FD 0162 0131", "damaged")] // NaN
    public void Other_encodings_and_repeated_names_give_the_same_records(string type, string value, string expected)
    {
        byte[] items = Convert.FromHexString($"{type} 016B {value} 00 0161 0162".Replace(" ", ""));
        byte[] file = [.. "REDIS0004"u8, .. items, 0xFF];

        List<string> records = Read(file, Tiny);

        records.ShouldBe(Read(file, spool: null));
        records[0].ShouldContain(expected);
    }

    [Fact]
    public void A_fuzzed_Redis_file_gives_the_same_result_with_and_without_spooling()
    {
        byte[] saved = File.ReadAllBytes(Path.Combine(Repository.Root, "tests/Torc.Tests/testdata/redis-8.8.rdb"));
        Read(saved, Tiny).ShouldBe(Read(saved, spool: null));
        _spooled.ShouldBeGreaterThan(1);
        for (ulong seed = 0; seed < 1_000; seed++)
        {
            var random = new SeededRandom(seed);
            byte[] file = [.. saved[..^8], .. new byte[8]];
            file[random.Below(file.Length - 8)] = (byte)(random.Chance(0.5) ? random.Below(28) : random.Below(256));
            Read(file, Tiny).ShouldBe(Read(file, spool: null), $"seed {seed}");
        }
    }

    [Fact]
    public void A_missing_scratch_file_disables_spooling_and_a_full_disk_is_an_error()
    {
        byte[] file = [.. "REDIS0004"u8, .. Convert.FromHexString("02016B0201610162"), 0xFF];

        Read(file, Tiny with { OpenFile = static () => null }).ShouldBe(Read(file, spool: null));
        _spooled.ShouldBe(0);
        Read(file, Tiny with { OpenFile = static () => new FullFile() }).Single().ShouldContain("--work-dir");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public void The_read_count_of_a_consumer_group_in_an_old_dump_is_derived_from_the_totals(int entries)
    {
        using var builder = new StreamBuilder();
        using var packed = new ByteWriter();
        for (int entry = 0; entry < entries; entry++)
            AddEntry(builder, new StreamId(2 + (ulong)entry, 0), [1]);
        var end = new StreamId(6, 0);
        builder.Pack(packed, end, StreamId.Zero, entries);
        var stream = new StreamView(packed.Written);
        var totals = new StreamDump.EntryTotals(entries, stream.FirstId, builder.LastId);

        for (ulong ms = 0; ms < 8; ms++)
            totals.CountUpTo(new(ms, 0), end).ShouldBe(new StreamProgress(stream).ReadUpTo(new(ms, 0)), $"{ms}");
    }

    private static byte[] Collection(RowKind kind, SeededRandom random)
    {
        const int count = 8_000;
        using var packed = new ByteWriter();
        using var stream = new StreamBuilder();
        var elements = new ElementTable(kind, default, wallMs: 0);
        if (kind == RowKind.Array)
            ArrayElement.PackStart(packed, count, next: 7);
        for (int index = 0; index < count; index++)
        {
            // Stress the spooler's merge sort: a few names exceed its buffers, and all have the same prefix.
            string padding = new('x', random.Chance(0.001) ? 9_000 : random.Below(40));
            byte[] name = Encoding.ASCII.GetBytes($"a-common-prefix-{random.Below(1_000)}-{index}{padding}");
            if (kind == RowKind.Stream)
                AddEntry(stream, new StreamId((ulong)index, 1), name);
            else if (kind == RowKind.Array)
                ArrayElement.Pack(packed, (ulong)(index * index), name);
            else
                elements.Add(name, kind == RowKind.Hash ? name : [], kind == RowKind.SortedSet ? random.Below(9) : 0);
            if (random.Chance(0.02))
                stream.EndBlock();
        }
        if (kind == RowKind.Stream)
        {
            stream.TryAddGroup("group"u8, StreamGroup.Create(new StreamId(7, 1), 8)).ShouldBeTrue();
            stream.Pack(packed, new StreamId(count, 0), StreamId.Zero, count + 5);
        }
        else if (kind != RowKind.Array)
        {
            elements.Pack(packed);
        }
        elements.Dispose();
        return packed.Written.ToArray();
    }

    private static void AddEntry(StreamBuilder stream, StreamId id, byte[] value)
    {
        var fields = new NewStreamFields();
        fields.Begin(1);
        fields.Add("field"u8, value);
        stream.TryAdd(id, fields).ShouldBeTrue();
    }

    private List<string> Read(byte[] file, SpoolOptions? spool)
    {
        using var source = new MemoryStream(file);
        return Read(new SourceInput(source), spool);
    }

    private List<string> Read(SourceInput input, SpoolOptions? spool)
    {
        List<string> records = [];
        try
        {
            RdbSnapshot.Read(input, "dump.rdb", isFile: true, record => records.Add(Describe(record)), spool);
        }
        catch (MigrationException error)
        {
            records.Add(error.Message);
        }
        return records;
    }

    private string Describe(SourceRecord record)
    {
        if (record is not KeyRecord(long database, SavedValue value))
            return (record as UnsupportedRecord)?.Reason ?? record.GetType().Name;
        _spooled += value.PagedContent is null ? 0 : 1;
        byte[] content = value.Bytes;
        if (ValueTrees.Supports(value.Head.Kind, value.Bytes))
        {
            ValueTrees trees = value.PagedContent?.ForUpload() ?? ValueTrees.Of(value.Head.Kind, value.Bytes);
            content = [.. trees.Nodes.SelectMany(static node => node), .. trees.Manifest()];
        }
        value.PagedContent?.Pieces().Sum(static piece => (long)piece.Length).ShouldBe(value.PagedContent.ContentLength);
        return $"{database} {Convert.ToHexString(value.Key)} {value.Head} {XxHash128.HashToUInt128(content)}";
    }

    private sealed class WatchedFile(SourceInput input) : MemoryStream
    {
        public int RetainedBytesMax { get; private set; }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            RetainedBytesMax = Math.Max(RetainedBytesMax, input.Retained.Length);
            base.Write(buffer);
        }
    }

    private sealed class FullFile : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer) => throw new IOException("No space left on device");
    }
}
