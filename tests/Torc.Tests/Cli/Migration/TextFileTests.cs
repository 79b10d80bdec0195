using System.Text;
using Torc.Base;
using Torc.Cli.Migration.Text;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;

namespace Torc.Tests.Cli.Migration;

public sealed class TextFileTests
{
    [Fact]
    public void Random_keys_survive_a_round_trip()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            KeyRecord[] keys = RandomKeys.Make(new SeededRandom(seed), 20);
            byte[] csv = RandomKeys.Export(keys, static file => new CsvRowWriter(file, ','));
            byte[] lines = RandomKeys.Export(keys, static file => new JsonRowWriter(file));

            RandomKeys.Describe(Read(csv, FileFormat.Csv)).ShouldBe(RandomKeys.Describe(keys), $"seed {seed}");
            RandomKeys.Describe(Read(lines, FileFormat.Jsonl)).ShouldBe(RandomKeys.Describe(keys), $"seed {seed}");
        }
    }

    [Theory]
    [InlineData("key,value\na,'é\n")]
    [InlineData("\uFEFFKey;Value\r\n\r\n;\r\na;'é")]
    [InlineData("My keys\n\nvalue\tkey\t\n'é\ta\t\n")]
    [InlineData("sep=|\n\"key\"|\"value\"\n\"a\"|\"'é\"\n")]
    [InlineData("key, value\na, 'é\n")]
    public void CSV_dialects_give_the_same_key(string text)
    {
        SavedValue value = Read(Encoding.UTF8.GetBytes(text), FileFormat.Csv).OfType<KeyRecord>().Single().Value;

        (Encoding.UTF8.GetString(value.Key), Encoding.UTF8.GetString(value.Bytes)).ShouldBe(("a", "'é"));
    }

    [Theory]
    [InlineData("db,key,value,expires_at\n2E+00,a,1,2222222222001.0\n", FileFormat.Csv)]
    [InlineData("""{"db":2.0,"key":"a","value":"1","expires_at":2222222222001.0}""", FileFormat.Jsonl)]
    internal void Whole_numbers_may_be_written_as_floating_point(string text, FileFormat format)
    {
        KeyRecord key = Read(Encoding.UTF8.GetBytes(text), format).OfType<KeyRecord>().Single();

        key.Database.ShouldBe(2);
        key.Value.Head.ExpiryMs.ShouldBe(2_222_222_222_001);
    }

    [Theory]
    [InlineData("2030-01-31 12:00:00+00", 0)]
    [InlineData("2030-01-31 04:00:00.5-08", 500)]
    [InlineData("2030-01-31T12:00:00.123456789Z", 123)]
    [InlineData("2030-01-31T12:00:00,999999999999+00:00", 999)]
    [InlineData("2030-01-31T17:30:00+0530", 0)]
    [InlineData("2030-01-31 13:00:00.0000000 +01:00", 0)]
    [InlineData("2030-01-31 12:00:00 UTC", 0)]
    [InlineData("2030-01-31 13:00:00 +0100 CET", 0)]
    [InlineData("2030-01-31T13:00+01:00[Europe/Paris]", 0)]
    [InlineData("2030-01-31t12:00:00z", 0)]
    [InlineData("2030-01-31T12:00:00.Z", 0)]
    [InlineData("2030-01-31T13:00:00+1:00", 0)]
    [InlineData("20300131T120000Z", 0)]
    [InlineData("Thu, 31 Jan 2030 12:00:00 GMT", 0)]
    public void Common_timestamp_formats_are_read(string time, int milliseconds)
    {
        byte[] file = Encoding.UTF8.GetBytes($"key,value,expires_at\na,1,\"{time}\"\n");

        Read(file, FileFormat.Csv).OfType<KeyRecord>().Single().Value.Head.ExpiryMs
            .ShouldBe(1_896_091_200_000 + milliseconds);
    }

    [Theory]
    [InlineData("""{"x":1}""", """{"x":1}""")]
    [InlineData("5\" disk", "5\" disk")]
    [InlineData("say \"\" and \"", "say \"\" and \"")]
    [InlineData("\"{\"\"x\"\":\t|\n1}\"", "{\"x\":\t|\n1}")]
    public void With_tab_or_pipe_separators_only_a_leading_quote_starts_a_quoted_cell(string cell, string expected)
    {
        foreach (char separator in "\t|")
        {
            string text = $"value{separator}key\r\n{cell}{separator}a\"\r\n{cell}{separator}b";

            Read(Encoding.UTF8.GetBytes(text), FileFormat.Csv).OfType<KeyRecord>()
                .Select(static row => Encoding.UTF8.GetString([.. row.Value.Key, (byte)'=', .. row.Value.Bytes]))
                .ShouldBe([$"a\"={expected}", $"b={expected}"]);
        }
    }

    [Theory]
    [InlineData("key\tvalue\na\t\"1\nb\t2\n", "line 2: a quote")]
    [InlineData("key\tvalue\na\t\"1\"\"", "line 2: a quote")]
    [InlineData("key\tvalue\na\t\"1\" and 2\n", "line 2: a quote")]
    [InlineData("key,value\na,{\"\"x\"\":1}\n", "line 2: a quote")]
    [InlineData("key,value,expires_at\na,1,2030-01-31 12:00:00\n", "has no time zone")]
    [InlineData("key,value,expires_at\na,1,2030-01-31 12:00:00 CST\n", "line 2: expires_at")]
    [InlineData("key,value,expires_at\na,1,2030-02-30T12:00:00Z\n", "line 2: expires_at")]
    [InlineData("key,value,expires_at\na,1,2030-01-31T12:00:00+25\n", "line 2: expires_at")]
    [InlineData("db,key,value\n2.5,a,1\n", "line 2: db")]
    [InlineData("key,value,expires_at\na,1,2.22222E+12\n", "line 2: expires_at")]
    [InlineData("""[{"key":"a","value":"1"}]""", "To convert a JSON array")]
    [InlineData("{\n\"key\": \"a\"", "To convert indented JSON")]
    [InlineData("""{"key":"a","type":"hash","value":{"b":null}}""", "an element is null")]
    [InlineData("a,1\n", "line 1: there is no header")]
    [InlineData("key,value,ttl\n", "line 1: the column \"ttl\"")]
    [InlineData("key,value\na,1\n\na,2\n", "line 4: an earlier row has the same key")]
    [InlineData("key,value\na,1,5\n", "line 2: a cell has no column")]
    [InlineData("key,value\na\n", "line 2: the row has only 1 of 2")]
    [InlineData("key,value\na,\"1\nb,2\n", "line 2: a quote")]
    [InlineData("key,value\na,é\n", "not UTF-8")]
    [InlineData("key,value,expires_at\na,1,01/02/2030\n", "line 2: expires_at")]
    [InlineData("key,value,expires_at\na,1,1900000000\n", "line 2: expires_at")]
    [InlineData("""{"key":"a","value":{"b":1}}""", "line 1: ")]
    [InlineData("""{"key":"a","type":"set","value":[]}""", "cannot be empty")]
    [InlineData("""{"key":"a","type":"zset","value":{"m":"1,5"}}""", "the score")]
    [InlineData("""{"key":"a","value":"1","ttl":5}""", "the field \"ttl\"")]
    public void An_error_names_its_cause(string text, string expected)
    {
        FileFormat format = text[0] is '{' or '[' ? FileFormat.Jsonl : FileFormat.Csv;

        Should.Throw<MigrationException>(() => Read(Encoding.Latin1.GetBytes(text), format))
            .Message.ShouldContain(expected);
    }

    [Theory]
    [InlineData("=1+1")]
    [InlineData("@SUM(A1)")]
    [InlineData("-2")]
    [InlineData("007")]
    [InlineData("MARCH1")]
    [InlineData("true")]
    public void Exported_text_is_escaped_against_conversion_by_spreadsheets(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        KeyRecord key = new(0, new SavedValue(bytes, new ValueHead(RowKind.String, 0), bytes));

        Encoding.UTF8.GetString(RandomKeys.Export([key], static file => new CsvRowWriter(file, ',')))
            .ShouldEndWith($"0,'{text},string,,'{text},,,yes\r\n");
    }

    private static List<SourceRecord> Read(byte[] file, FileFormat format)
    {
        List<SourceRecord> records = [];
        TextImport.Read(new MemoryStream(file), "keys", format, records.Add);
        return records;
    }
}
