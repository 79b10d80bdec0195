using System.Text;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Services.Dashboard;

namespace Torc.Tests.Services.Dashboard;

public sealed class CommandRulesTests
{
    private static readonly CommandTable Commands = CommandFamilies.CreateTable();

    [Fact]
    public void Every_listed_command_exists() =>
        CommandRules.Streaming.Concat(CommandRules.Stateful).Concat(CommandRules.Destructive)
            .Where(static name => Commands.FindPublic(Encoding.ASCII.GetBytes(name)) is null).ShouldBeEmpty();

    [Theory]
    [InlineData("subscribe news", "stays open")]
    [InlineData("MONITOR", "stays open")]
    [InlineData("Multi", "connection state")]
    [InlineData("CLIENT REPLY OFF", "connection state")]
    [InlineData("SELECT 1", "from the menu")]
    [InlineData("AUTH secret", "log in")]
    [InlineData("DEBUG SLEEP 1", "not available")]
    [InlineData("BLPOP a b 0", "at most 25 seconds")]
    [InlineData("BLMOVE a b LEFT LEFT 26", "at most 25 seconds")]
    [InlineData("BZMPOP 0.0 1 a MIN", "at most 25 seconds")]
    [InlineData("XREAD COUNT 1 block 0 STREAMS a $", "at most 25 seconds")]
    [InlineData("XREADGROUP GROUP block 1 BLOCK 60000 STREAMS a >", "at most 25 seconds")]
    [InlineData("BLPOP a 1", null)]
    [InlineData("BLPOP", null)]
    [InlineData("XREAD STREAMS block 0", null)]
    [InlineData("XREAD BLOCK", null)]
    [InlineData("CLIENT LIST", null)]
    [InlineData("NOSUCH 0", null)]
    public void Commands_that_need_a_persistent_connection_are_refused(string line, string? reason)
    {
        string? refusal = Review(line.Split(' ')).Refusal;
        if (reason is null)
            refusal.ShouldBeNull();
        else
            refusal.ShouldNotBeNull().ShouldContain(reason);
    }

    [Theory]
    [InlineData("flushall", true)]
    [InlineData("DEL a", true)]
    [InlineData("FT.DROPINDEX i DD", true)]
    [InlineData("client kill id 1", true)]
    [InlineData("EVAL x 0", true)]
    [InlineData("EXPIRE a 0", true)]
    [InlineData("TORC.REQUEST id HDEL a b", true)]
    [InlineData("TORC.REQUEST id INCR a", false)]
    [InlineData("EXPIREAT a 1", true)]
    [InlineData("GETEX a EXAT 1", true)]
    [InlineData("TORC.REQUEST id EXPIRE a 0", true)]
    [InlineData("TS.ALTER a RETENTION 1", true)]
    [InlineData("COPY a b REPLACE", true)]
    [InlineData("TORC.BACKUP ARCHIVE OFF", true)]
    [InlineData("COPY a b", false)]
    [InlineData("EXPIRE a 10", false)]
    [InlineData("GET del", false)]
    public void Destructive_commands_need_confirmation(string line, bool isDestructive) =>
        Review(line.Split(' ')).IsDestructive.ShouldBe(isDestructive);

    [Theory]
    [InlineData("select deleted_at from t", false, false)]
    [InlineData("/* x */ delete from t", true, false)]
    [InlineData("WITH a AS (SELECT 1) UPDATE t SET b = 1", true, false)]
    [InlineData("DROP TABLE t", true, false)]
    [InlineData("-- first\n BEGIN", false, true)]
    [InlineData("SET statement_timeout = 1", false, true)]
    public void SQL_statements_are_also_classified_as_destructive_or_refused(string statement, bool isDestructive, bool isRefused)
    {
        CommandReview review = Review(["TORC.SQL", statement]);
        (review.IsDestructive, review.Refusal is not null).ShouldBe((isDestructive, isRefused));
    }

    [Theory]
    [InlineData("AUTH secret", true)]
    [InlineData("HELLO 3 AUTH ada secret", true)]
    [InlineData("ACL SETUSER ada on >secret", true)]
    [InlineData("ACL SETUSR ada on >secret", true)]
    [InlineData("CONFIG SET requirepass secret", true)]
    [InlineData("MIGRATE host 1 a 0 1000 AUTH secret", true)]
    [InlineData("CONFIG SET maxmemory 1gb", false)]
    [InlineData("GET password", false)]
    public void Passwords_are_recognized(string line, bool hasSecret) =>
        Review(line.Split(' ')).HasSecret.ShouldBe(hasSecret);

    private static CommandReview Review(string[] words) =>
        CommandRules.Review(Commands, [.. words.Select(static word => Encoding.UTF8.GetBytes(word))]);
}
