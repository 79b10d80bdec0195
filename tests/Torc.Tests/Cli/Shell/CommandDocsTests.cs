using Torc.Cli.Shell;
using Torc.Protocols.Resp;

namespace Torc.Tests.Cli.Shell;

public sealed class CommandDocsTests
{
    private const string Key = "*4\r\n$4\r\nname\r\n$3\r\nkey\r\n$4\r\ntype\r\n$3\r\nkey\r\n";
    private const string Condition = "*8\r\n+name\r\n+condition\r\n+type\r\n+oneof\r\n+flags\r\n*1\r\n+optional\r\n+arguments\r\n*2\r\n"
        + "*6\r\n+name\r\n+nx\r\n+type\r\n+pure-token\r\n+token\r\n+NX\r\n*6\r\n+name\r\n+xx\r\n+type\r\n+pure-token\r\n+token\r\n+XX\r\n";
    private const string Expiry = "*8\r\n+name\r\n+seconds\r\n+type\r\n+integer\r\n+token\r\n+EX\r\n+flags\r\n*1\r\n+optional\r\n";
    private const string Keys = "*6\r\n+name\r\n+key\r\n+type\r\n+key\r\n+flags\r\n*1\r\n+multiple\r\n";

    /// <summary>A COMMAND DOCS reply in RESP2, where maps are flat arrays.</summary>
    private static readonly CommandDocs Docs = CommandDocs.Read(Replies.Of(
        $"*8\r\n+set\r\n*4\r\n+summary\r\n+Sets.\r\n+arguments\r\n*3\r\n{Key}{Condition}{Expiry}"
        + $"+del\r\n*2\r\n+arguments\r\n*1\r\n{Keys}"
        + $"+config\r\n*2\r\n+subcommands\r\n*4\r\n+config|get\r\n*2\r\n+arguments\r\n*1\r\n{Key}+config|set\r\n*0\r\n"
        + "+client\r\n*0\r\n"));

    [Fact]
    public void Usage_is_built_from_the_COMMAND_DOCS_reply()
    {
        Docs.Find("set")!.Usage.ShouldBe("SET key [NX | XX] [EX seconds]");
        Docs.Find("DEL")!.Usage.ShouldBe("DEL key [key ...]");
        Docs.FindIn(["config", "get", "x"])!.Usage.ShouldBe("CONFIG GET key");
    }

    [Theory]
    [InlineData("set", "key [NX | XX] [EX seconds]")]
    [InlineData("set k", "[NX | XX] [EX seconds]")]
    [InlineData("set k nx", "[EX seconds]")]
    [InlineData("config get", "key")]
    [InlineData("config get a", "")]
    [InlineData("nosuch", "")]
    public void A_hint_shows_the_remaining_arguments(string line, string hint) => Docs.Hint(line.Split(' ')).ShouldBe(hint);

    [Fact]
    public void Subcommands_are_offered_once_the_parent_command_is_fully_typed()
    {
        Docs.Completions("c").ShouldBe(["CLIENT", "CONFIG"]);
        Docs.Completions("config ").ShouldBe(["CONFIG GET", "CONFIG SET"]);
    }

    [Fact]
    public void A_server_without_COMMAND_DOCS_provides_only_command_names()
    {
        RespValue reply = Replies.Of("*2\r\n*2\r\n$3\r\nget\r\n:2\r\n*2\r\n$3\r\nset\r\n:-3\r\n");
        CommandDocs.ReadNames(reply).Completions("").ShouldBe(["GET", "SET"]);
    }
}
