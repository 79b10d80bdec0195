using System.Text;
using Torc.Base;
using Torc.Sql;
using Torc.Sql.Syntax;
using Torc.Sql.Values;
using Torc.Sql.Wire;

namespace Torc.Tests.Sql.Wire;

/// <summary>Tests PostgreSQL's binary value format, and the text and CSV formats of COPY.</summary>
public sealed class FormTests
{
    [Theory]
    [InlineData("bool", "t", "01")]
    [InlineData("int2", "-2", "FFFE")]
    [InlineData("oid", "4294967295", "FFFFFFFF")]
    [InlineData("int8", "-9223372036854775808", "8000000000000000")]
    [InlineData("float4", "1.5", "3FC00000")]
    [InlineData("float8", "-Infinity", "FFF0000000000000")]
    [InlineData("numeric", "0", "0000000000000000")]
    [InlineData("numeric", "-12345.678", "0003000140000003000109291A7C")]
    [InlineData("numeric", "0.00001", "0001FFFE0000000503E8")]
    [InlineData("numeric", "9223372036854770000", "0004000400000000039A0D2C01701565")]
    [InlineData("uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC999C0B4EF8BB6D6BB9BD380A11")]
    [InlineData("bytea", "\\x00ff", "00FF")]
    [InlineData("jsonb", "[1]", "015B315D")]
    [InlineData("date", "1999-12-31", "FFFFFFFF")]
    [InlineData("date", "infinity", "7FFFFFFF")]
    [InlineData("timestamptz", "2000-01-01 00:00:01+00", "00000000000F4240")]
    [InlineData("interval", "2 days 00:00:01", "00000000000F42400000000200000000")]
    [InlineData("text[]", "{}", "000000000000000000000019")]
    [InlineData("int2[]", "{7,NULL}", "0000000100000001000000150000000200000001000000020007FFFFFFFF")]
    public void A_value_survives_a_round_trip_through_its_binary_format(string name, string text, string binary)
    {
        SqlType type = SqlType.Named(name);
        using var written = new ByteWriter();

        BinaryForm.Write(written, TextForm.Parse(text, type), type);

        Convert.ToHexString(written.Written).ShouldBe(binary);
        TextForm.Format(BinaryForm.Read(written.Written, type), type).ShouldBe(text);
    }

    [Fact]
    public void Arbitrary_bytes_decode_to_a_value_or_raise_a_SQL_error()
    {
        var random = new Random(1);
        foreach (SqlType type in SqlType.Scalars)
        {
            foreach (int length in new[] { 0, 1, 2, 4, 8, 10, 16 })
            {
                byte[] bytes = random.GetItems<byte>([0, 0, 1, 0x7f, 0xff], length);
                (Record.Exception(() => TextForm.Format(BinaryForm.Read(bytes, type), type)) is null or SqlException)
                    .ShouldBeTrue($"{type} {Convert.ToHexString(bytes)}");
            }
        }
    }

    [Theory]
    [InlineData("format=text")]
    [InlineData("delimiter=| null=nil")]
    [InlineData("format=csv")]
    [InlineData("format=csv quote=' escape=\\ delimiter=; null=nil")]
    public void COPY_output_can_be_read_back_one_byte_at_a_time(string options)
    {
        string?[][] rows = [[null, ""], ["nil2", "\\N"], ["a,b;c|d\te", "\"'\\"], ["line\r\nend\n", "\\."], ["\\", "grüße"]];

        Read(options, string.Concat(rows.Select(Format(options).FormatLine))).ShouldBe(rows);
    }

    [Theory]
    [InlineData("format=text", "\\101\\x42\\q\t\\N\r\n\\.\nnot read", "ABq|null")]
    [InlineData("format=csv header=true", "x,y\r\na\"b,\"c,\"\"\"\"", "ab,c|\"")]
    public void COPY_reads_escapes_and_quoting_that_other_programs_write(string options, string text, string row) =>
        string.Join('|', Read(options, text).Single().Select(static field => field ?? "null")).ShouldBe(row);

    [Theory]
    [InlineData("a\n", "missing data")]
    [InlineData("a,b,\n", "extra data")]
    [InlineData("a,\"b\n", "unterminated")]
    public void COPY_refuses_a_malformed_line(string text, string error) =>
        Should.Throw<SqlException>(() => Read("format=csv", text)).Message.ShouldStartWith(error);

    private static CopyFormat Format(string options) => CopyFormat.Of(
        [.. options.Split(' ').Select(static option =>
        new Option(0, option.Split('=')[0], option.Split('=')[1]))]);

    private static List<string?[]> Read(string options, string text)
    {
        List<string?[]> rows = [];
        var reader = new CopyReader(Format(options), 2, rows.Add);
        foreach (byte next in Encoding.UTF8.GetBytes(text))
            reader.Feed([next]);
        reader.Finish();
        return rows;
    }
}
