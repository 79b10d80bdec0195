using System.Text;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class SettingsFileTests : IDisposable
{
    private static readonly Dictionary<string, string> None = [];
    private readonly TemporaryDirectory _directory = new();

    private string Path => _directory.File("torc.conf");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("port = 7000")]
    [InlineData("port=7000")]
    [InlineData("port 7000")]
    [InlineData("PORT\t7000")]
    [InlineData("Port = 7000 # for clients")]
    [InlineData("port = \"7000\"")]
    [InlineData("\u00A0port\u00A0=\u00A07000\u00A0")]
    [InlineData("\uFEFFport = 7000\u200B")]
    public void Common_variations_of_the_line_syntax_are_accepted(string line) => Read(line).Get(SettingTable.Port).ShouldBe(7000);

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\n")]
    public void Windows_encodings_and_line_endings_are_accepted(string encoding, string lineEnd)
    {
        File.WriteAllText(Path, $"# é{lineEnd}requirepass = pässword{lineEnd}port = 7000{lineEnd}", Encoding.GetEncoding(encoding));
        SettingValues values = SettingSources.Read(None, None, Path);
        values.Get(SettingTable.RequirePass).ShouldBe("pässword");
        values.Get(SettingTable.Port).ShouldBe(7000);
    }

    [Theory]
    [InlineData("[server]\nport = 1", "line 1: '[server]' is a section")]
    [InlineData("port", "line 1: 'port' is not in the form 'name = value'")]
    [InlineData("= 1", "line 1: '= 1' is not in the form 'name = value'")]
    [InlineData("port = 1\nPORT 2", "line 2: port is already set on line 1")]
    [InlineData("replicas = 1\nreplication-factor = 2", "line 2: replication-factor is already set on line 1")]
    [InlineData("data = \"/x/db", "data (", "the quote \" is not closed")]
    [InlineData("password = x", "unknown setting password", "Did you mean requirepass?")]
    public void An_error_gives_the_line_number_and_the_cause(string content, params string[] parts)
    {
        string message = Should.Throw<SettingException>(() => Read(content)).Message;
        foreach (string part in parts)
            message.ShouldContain(part);
    }

    [Fact]
    public void Invalid_UTF8_is_refused_except_in_comments()
    {
        File.WriteAllBytes(Path, [.. "# caf"u8, 0xE9, .. "\nport = 7000\n"u8]);
        SettingSources.Read(None, None, Path).Get(SettingTable.Port).ShouldBe(7000);
        File.WriteAllBytes(Path, [.. "requirepass = caf"u8, 0xE9]);
        Should.Throw<SettingException>(() => SettingSources.Read(None, None, Path)).Message.ShouldContain("line 1: the value of requirepass is not UTF-8");
        File.WriteAllBytes(Path, Encoding.Unicode.GetBytes("port = 7000"));
        Should.Throw<SettingException>(() => SettingSources.Read(None, None, Path)).Message.ShouldContain("Save it as UTF-8");
    }

    /// <summary>
    /// Torc's first version treated quotes and trailing comments as part of the password. That form must still
    /// authenticate after an upgrade, in addition to the parsed password.
    /// </summary>
    [Theory]
    [InlineData("requirepass = s3cret", "s3cret")]
    [InlineData("requirepass = pass#word", "pass#word")]
    [InlineData("requirepass = my \"own\" word", "my \"own\" word")]
    [InlineData("requirepass = \"s3cret\"", "s3cret", "\"s3cret\"")]
    [InlineData("requirepass = s3cret # clients", "s3cret", "s3cret # clients")]
    [InlineData("requirepass = #s3cret", "#s3cret")]
    [InlineData("requirepass = \"s3cret", "\"s3cret")]
    [InlineData("requirepass = \"\"")]
    [InlineData("requirepass =")]
    public void Passwords_as_parsed_by_the_first_version_remain_valid(string line, params string[] passwords) =>
        Read(line).Passwords.Select(Encoding.UTF8.GetString).ShouldBe(passwords);

    [Fact]
    public void Rewriting_a_file_preserves_comments_and_layout()
    {
        File.WriteAllText(Path, "# mine\r\nmaxclients 5 # few\r\n\r\ndata = /x\r\n");
        SettingsFile.Save(Path, new Dictionary<string, string> { ["maxclients"] = "7", ["requirepass"] = "a # b" });
        File.ReadAllText(Path).ShouldBe("# mine\r\nmaxclients = 7 # few\r\n\r\ndata = /x\r\nrequirepass = \"a # b\"\r\n");
        SettingSources.Read(None, None, Path).Get(SettingTable.RequirePass).ShouldBe("a # b");
    }

    [Fact]
    public void Rewriting_a_file_with_CR_line_endings_keeps_its_password()
    {
        File.WriteAllText(Path, "maxclients 5\rrequirepass secret\r");
        SettingsFile.Save(Path, new Dictionary<string, string> { ["maxclients"] = "7", ["timeout"] = "9" });
        File.ReadAllText(Path).ShouldBe("maxclients = 7\rrequirepass secret\rtimeout = 9\r");
    }

    [Theory]
    [InlineData("# access")]
    [InlineData("maxclients 5 # few")]
    public void A_comment_cannot_hide_what_an_editor_shows_as_the_next_line(string line) =>
        Should.Throw<SettingException>(() => Read($"port 7000\n{line}\u2028requirepass secret\n"))
            .Message.ShouldContain("line 2: the comment contains U+2028");

    private SettingValues Read(string content)
    {
        File.WriteAllText(Path, content);
        return SettingSources.Read(None, None, Path);
    }
}
