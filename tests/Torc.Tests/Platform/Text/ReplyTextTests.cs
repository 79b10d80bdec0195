using System.Text;
using Torc.Base;
using Torc.Platform.Text;
using Torc.Tests.Cli.Shell;

namespace Torc.Tests.Platform.Text;

/// <summary>
/// Checks that replies are formatted as redis-cli 7.0 prints them. The system tests also compare the two programs
/// against a real server.
/// </summary>
public sealed class ReplyTextTests
{
    [Theory]
    [InlineData("+OK\r\n", "OK\n")]
    [InlineData(":-7\r\n", "(integer) -7\n")]
    [InlineData("$-1\r\n", "(nil)\n")]
    [InlineData("-ERR no\r\n", "(error) ERR no\n")]
    [InlineData("*0\r\n", "(empty array)\n")]
    [InlineData("%0\r\n", "(empty hash)\n")]
    [InlineData("$6\r\na\"\n\\\xff\0\r\n", "\"a\\\"\\n\\\\\\xff\\x00\"\n")]
    [InlineData("#t\r\n", "(true)\n")]
    [InlineData(",1.5\r\n", "(double) 1.5\n")]
    [InlineData("*2\r\n*2\r\n:1\r\n$1\r\nb\r\n:3\r\n", "1) 1) (integer) 1\n   2) \"b\"\n2) (integer) 3\n")]
    [InlineData("%1\r\n$1\r\na\r\n*2\r\n:1\r\n:2\r\n", "1# \"a\" => \n   1) (integer) 1\n   2) (integer) 2\n")]
    [InlineData("~1\r\n$1\r\na\r\n", "1~ \"a\"\n")]
    public void The_readable_style_shows_types_and_numbers_the_elements(string sent, string shown) => Text(sent, ReplyStyle.Readable).ShouldBe(shown);

    [Fact]
    public void Control_characters_in_an_error_are_escaped() =>
        Text("-ERR bad \"\u001b]0;x\a\" \\\r\n", ReplyStyle.Readable).ShouldBe("(error) ERR bad \"\\x1b]0;x\\a\" \\\n");

    [Fact]
    public void Element_numbers_are_right_aligned()
    {
        string sent = "*10\r\n" + string.Concat(Enumerable.Repeat(":1\r\n", 10));
        string[] lines = Text(sent, ReplyStyle.Readable).Split('\n');
        lines[0].ShouldBe(" 1) (integer) 1");
        lines[9].ShouldBe("10) (integer) 1");
    }

    [Fact]
    public void Valid_printable_UTF8_is_not_escaped() =>
        Text("$" + "9\r\nJ\xc3\xbcrgen\xe2\x80\r\n", ReplyStyle.Readable).ShouldBe("\"Jürgen\\xe2\\x80\"\n");

    [Theory]
    [InlineData("$3\r\na\n\xff\r\n", "a\n\xff\n")]
    [InlineData("$-1\r\n", "\n")]
    [InlineData("*3\r\n:1\r\n$-1\r\n$1\r\nb\r\n", "1\n\nb\n")]
    [InlineData("%1\r\n+a\r\n:2\r\n", "a 2\n")]
    public void The_raw_style_prints_values_without_quoting(string sent, string shown) => Text(sent, ReplyStyle.Raw, Encoding.Latin1).ShouldBe(shown);

    [Theory]
    [InlineData("%2\r\n+a\r\n*2\r\n:1\r\n#f\r\n$1\r\nb\r\n,2.5\r\n", "{\"a\":[1,false],\"b\":2.5}\n")]
    [InlineData("$2\r\n\"\n\r\n", "\"\\\"\\n\"\n")]
    [InlineData("$1\r\n\xff\r\n", "\"\\\"\\\\xff\\\"\"\n")]
    [InlineData("(+12345678901234567890\r\n", "12345678901234567890\n")]
    [InlineData("-ERR no\r\n", "{\"error\":\"ERR no\"}\n")]
    [InlineData(",inf\r\n", "\"inf\"\n")]
    public void The_JSON_style_prints_one_JSON_value_per_reply(string sent, string shown) => Text(sent, ReplyStyle.Json).ShouldBe(shown);

    [Fact]
    public void A_text_report_such_as_INFO_keeps_its_line_breaks() => Text("$7\r\n# a\nb:1\r\n", ReplyStyle.Readable, isReport: true).ShouldBe("# a\nb:1\n");

    private static string Text(string sent, ReplyStyle style, Encoding? encoding = null, bool isReport = false)
    {
        using var text = new ByteWriter();
        ReplyText.Write(text, Replies.Of(sent), style, isReport);
        return (encoding ?? Encoding.UTF8).GetString(text.Written);
    }
}
