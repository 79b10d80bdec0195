using Torc.Node.Clients.Access;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Clients.Access;

/// <summary>
/// Whatever its encoding or line endings, an ACL file is either read correctly or refused. A misread file must never
/// leave the node open to unauthenticated clients.
/// </summary>
public sealed class UserFileTests
{
    private const string Users = "# users\nuser default off\nuser shop on >pw ~shop:* +@all\n";

    private readonly IndexedCluster _cluster = new(1);

    private AccessControl Access => _cluster[0].Node.Access;

    [Theory]
    [InlineData("", "\r")]
    [InlineData("", "\r\n")]
    [InlineData("\uFEFF", "\r")]
    public void Every_common_line_ending_is_read(string start, string lineEnd)
    {
        Access.UseFile(new MemoryUserFile(start + Users.ReplaceLineEndings(lineEnd))).ShouldBeNull();

        _cluster[0].Reconnect();
        _cluster[0].CallPipelined("GET shop:1", "AUTH shop pw").ShouldBe("-NOAUTH Authentication required. +OK");
    }

    [Theory]
    [InlineData(0x0B)]
    [InlineData(0x0C)]
    [InlineData(0x85)]
    [InlineData(0x2028)]
    [InlineData(0x2029)]
    public void A_comment_cannot_hide_what_an_editor_shows_as_the_next_line(int separator)
    {
        var file = new MemoryUserFile($"user shop on >pw\r\n# closed{(char)separator}user default off\r\n");
        Access.UseFile(file).ShouldNotBeNull().ShouldStartWith($"users.acl:2: the comment contains U+{separator:X4}");
    }

    [Fact]
    public void UTF_16_without_a_byte_order_mark_is_refused()
    {
        string text = string.Concat(Users.ReplaceLineEndings("\r").Select(static letter => $"{letter}\0"));
        Access.UseFile(new MemoryUserFile(text)).ShouldNotBeNull().ShouldContain("UTF-16");
    }

    [Fact]
    public void A_file_of_comments_does_not_start_an_open_node()
    {
        var comments = new MemoryUserFile("# users user default off\n");
        Access.UseFile(comments).ShouldNotBeNull().ShouldContain("users.acl defines no user");
        Access.UseFile(new MemoryUserFile("\n")).ShouldBeNull("an empty file is how you prepare for ACL SAVE");

        _cluster.Ask(0, "ACL SETUSER default >pw").ShouldBe("+OK");
        Access.UseFile(comments).ShouldBeNull("the cluster has users of its own");
    }

    [Theory]
    [InlineData("")]
    [InlineData("# users\n")]
    public void Loading_a_file_without_users_does_not_open_the_cluster(string text)
    {
        var file = new MemoryUserFile("user default on >pw ~* +@all\n");
        Access.UseFile(file).ShouldBeNull();
        _cluster.Ask(0, "AUTH pw").ShouldBe("+OK");

        file.Text = text;
        _cluster.Ask(0, "ACL LOAD").ShouldStartWith("-ERR users.acl defines no user");
        Access.IsOpen.ShouldBeFalse();

        file.Text = "user default on nopass ~* &* +@all\n";
        _cluster.Ask(0, "ACL LOAD").ShouldBe("+OK");
        Access.IsOpen.ShouldBeTrue();
    }
}
