using Torc.Commands;
using Torc.Node.Replication.Contracts;

namespace Torc.Tests.Node.Clients.Access;

/// <summary>
/// Sends every command under every kind of ACL rule. The test derives which commands have keys from their syntax
/// strings, independently of the key specs that the ACL check uses.
/// </summary>
public sealed class EveryCommandTests
{
    private const string Secret = "secret";
    private static readonly CommandSpec[] Commands = [.. CommandFamilies.CreateTable().Public
        .Where(static spec => spec.Subcommands.Count == 0 || spec.Name == "command")];
    private static readonly string[] BeforeLogin = ["auth", "hello", "quit", "reset"];
    private static readonly string[] WithChannels = ["subscribe", "psubscribe", "ssubscribe", "publish", "spublish"];

    private readonly LoopCluster _cluster = new(1);

    public EveryCommandTests() => _cluster[0].Node.Access.UseFile(new MemoryUserFile(string.Join('\n',
    [
        "user default off",
        "user all on nopass ~* &* +@all",
        "user none on nopass ~* &* -@all",
        "user no-keys on nopass ~other:* &* +@all",
        "user no-databases on nopass ~* &* resetdbs +@all",
        "user no-channels on nopass ~* &other:* +@all",
        .. Commands.Select(static spec => $"user only-{spec.Name} on nopass ~{Secret}* &{Secret} +{spec.Name}"),
        .. Commands.Select(static spec => $"user but-{spec.Name} on nopass ~* &* +@all -{spec.Name}"),
    ]))).ShouldBeNull();

    [Fact]
    public void Every_command_is_allowed_by_a_rule_for_its_name_and_by_the_category_all() =>
        Commands.Where(spec => spec.Name != "torc.request"
            && (IsDenied(Reply("only-" + spec.Name, spec)) || IsDenied(Reply("all", spec))))
            .Select(static spec => spec.Name).ShouldBeEmpty();

    [Fact]
    public void Every_command_is_denied_by_a_rule_for_its_name_and_to_a_user_without_commands()
    {
        foreach (CommandSpec spec in Commands.Where(static spec => !BeforeLogin.Contains(spec.Name)))
        {
            string denied = $"has no permissions to run the '{spec.Name}' command";
            Reply("but-" + spec.Name, spec).ShouldBe($"-NOPERM User but-{spec.Name} {denied}");
            Reply("none", spec).ShouldBe($"-NOPERM User none {denied}");
        }
    }

    [Fact]
    public void Every_command_with_a_key_checks_key_permissions()
    {
        string[] withKeys = [.. Commands.Where(static spec => HasKey(spec) && spec.Name != "cluster|keyslot").Select(static spec => spec.Name)];

        withKeys.Length.ShouldBeGreaterThan(180);
        DeniedTo("no-keys", "-NOPERM No permissions to access a key").ShouldBe([.. withKeys, "torc.request"], ignoreOrder: true);
    }

    [Fact]
    public void Every_command_with_a_key_or_an_index_checks_database_permissions()
    {
        IEnumerable<string> onData = Commands
            .Where(static spec => (HasKey(spec) && spec.Name != "cluster|keyslot") || spec.Syntax.Split(' ').Any(
                word => word == "prefix" || (word is "index" or "filter" && spec.Group is "search" or "timeseries")))
            .Select(static spec => spec.Name)
            .Concat(["keys", "scan", "randomkey", "dbsize", "flushdb", "flushall", "clusterscan", "ft._list", "sync"])
            .Concat(["cluster|getkeysinslot", "slowlog|get", "commandlog|get", "torc.sql", "torc.request"]);

        onData.Except(DeniedTo("no-databases", "-NOPERM No permissions to access database"))
            .ShouldBe(["client|tracking"], "only BCAST, which the call lacks, uses the prefix");
    }

    [Fact]
    public void Every_command_with_a_channel_checks_channel_permissions() =>
        DeniedTo("no-channels", "-NOPERM No permissions to access a channel").ShouldBe(WithChannels, ignoreOrder: true);

    [Fact]
    public void Every_command_except_the_login_commands_requires_authentication() =>
        Commands.Where(spec => Reply(null, spec) != "-NOAUTH Authentication required.")
            .Select(static spec => spec.Name).ShouldBe(BeforeLogin, ignoreOrder: true);

    [Fact]
    public void Every_command_belongs_to_a_known_ACL_category()
    {
        string[] known = _cluster[0].CallPipelined("AUTH all x", "ACL CAT").Split(' ');
        Commands.Where(spec => spec.Categories.Count == 0 || !spec.Categories.All(known.Contains)).Select(static spec => spec.Name).ShouldBeEmpty();
    }

    private static bool IsDenied(string reply) =>
        reply.StartsWith("-NOPERM", StringComparison.Ordinal)
        || reply.StartsWith("-NOAUTH", StringComparison.Ordinal);

    private static bool HasKey(CommandSpec spec) => spec.Syntax.Split(' ', '[', ']')
        .Any(static word => word is "key" or "key1" or "source" or "destination" or "destkey" or "dst");

    private string[] DeniedTo(string user, string error) => [.. Commands.Where(spec => Reply(user, spec) == error).Select(static spec => spec.Name)];

    /// <summary>
    /// Sends the command on a new connection, because an allowed command may reply late or block forever.
    /// </summary>
    private string Reply(string? user, CommandSpec spec)
    {
        LoopNode node = _cluster[0];
        node.Reconnect();
        _cluster.Elapse(20);
        if (user is not null)
            node.Call("AUTH", user, "any").ShouldBe("+OK");
        return node.Call(BuildCall(spec));
    }

    /// <summary>
    /// Builds a call with the required number of arguments. It passes "secret", which the users no-keys and no-channels
    /// may not access, wherever a key or channel could be.
    /// </summary>
    private static string[] BuildCall(CommandSpec spec)
    {
        if (spec.Name == "torc.request")
            return [spec.Name, "id", "INCR", Secret];
        string[] name = spec.Name.Split('|');
        int count = Math.Max(Math.Abs(spec.Arity), spec.Keys.NumKeysAt > 0 ? spec.Keys.NumKeysAt + 1 + Math.Max(spec.Keys.Step, 1) : 0);
        string[] call = [.. name, .. Enumerable.Repeat(Secret, count - name.Length)];
        if (spec.Keys.NumKeysAt > 0)
            call[spec.Keys.NumKeysAt] = "1";
        if (spec.Keys is { First: 0, Keyword: { } word })
            call[^3] = word;
        return call;
    }
}
