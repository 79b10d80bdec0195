using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>
/// Tests that keyspace notifications have the same names as in Redis and are published once, whichever node makes the
/// change.
/// </summary>
public sealed class KeyEventTests
{
    private readonly LoopCluster _cluster = new(3);

    [Theory]
    [InlineData("SET k v", "set")]
    [InlineData("SET k v EX 100", "set expire")]
    [InlineData("MSET k v", "set")]
    [InlineData("APPEND k v", "append")]
    [InlineData("INCR k", "incrby")]
    [InlineData("DEL k", "")]
    [InlineData("EXPIRE k 100", "")]
    [InlineData("SET k v|SET k w NX", "set")]
    [InlineData("SET k v|EXPIRE k 100|PERSIST k", "set expire persist")]
    [InlineData("SET k v|GETEX k EXAT 1", "set del")]
    [InlineData("SET k v|EXPIRE k -1", "set del")]
    [InlineData("SET k v|DEL k", "set del")]
    [InlineData("SET k v|UNLINK k x", "set del")]
    [InlineData("SET k v|GETDEL k", "set del")]
    [InlineData("HSET k f v g w|HDEL k f|HDEL k f|HDEL k g", "hset hdel hdel del")]
    [InlineData("ZADD k 1 a|ZADD k INCR 1 a|ZINCRBY k 1 a", "zadd zincr zincr")]
    [InlineData("ZADD k 1 INCR", "zadd")]
    [InlineData("SET x v|RENAME x k", "rename_to")]
    [InlineData("SET k v|RENAME k x", "set rename_from")]
    [InlineData("SADD x a|SMOVE x k a", "sadd")]
    [InlineData("SADD x a|SUNIONSTORE k x", "sunionstore")]
    [InlineData("RPUSH x a|SORT x ALPHA STORE k", "sortstore")]
    [InlineData("SET x v|COPY x k", "copy_to")]
    [InlineData("SET k v EX 100 IFNE KEEPTTL|DELEX k IFEQ w|DELEX k IFEQ v", "set expire del")]
    [InlineData("MSETEX 1 k v|MSETEX 1 k v NX|MSETEX 1 k w XX EX 100", "set set expire")]
    [InlineData("SETBIT k 1 1|SETBIT k 1 1|BITFIELD k GET u8 0|BITFIELD k SET u8 0 3", "setbit setbit")]
    [InlineData("SET x v|BITOP NOT k x|BITOP AND k none", "set del")]
    [InlineData("PFADD k a|PFADD k a|PFADD x b|PFMERGE k x", "pfadd pfadd")]
    [InlineData("GEOADD k 1 2 incr|GEOSEARCHSTORE k k FROMLONLAT 1 2 BYRADIUS 1 km", "zadd geosearchstore")]
    [InlineData("GEOADD x 1 2 a|GEORADIUS x 1 2 1 km STORE k|GEORADIUSBYMEMBER x a 1 km", "georadiusstore")]
    [InlineData("JSON.SET k $ [1]|JSON.SET k $ 2 NX|JSON.ARRAPPEND k $ 2|JSON.MSET k $ 1 x $ 2|JSON.DEL k", "json.set json.arrappend json.mset json.del del")]
    [InlineData("HSETEX k EX 100 FIELDS 1 a 1|HGETEX k PERSIST FIELDS 1 a", "hset hexpire hpersist")]
    [InlineData("HSET k a 1 b 2|HEXPIRE k 0 FIELDS 1 a|HSETEX k PX 0 FIELDS 1 b 3", "hset hdel hset hdel del")]
    [InlineData("INCREX k EX 9|INCREX k UBOUND 1|INCREX k BYFLOAT 1 PERSIST", "incrby expire incrbyfloat persist")]
    [InlineData("XADD k IDMP p i * f v|XADD k IDMP p i * f v|XADD k MAXLEN 1 * f v", "xadd xadd xtrim")]
    [InlineData("XADD k 1 f v|XDELEX k IDS 1 1|XDELEX k IDS 1 1|MOVE k 1", "xadd xdel move_from")]
    [InlineData("SADD k a|SET k v|SET k w|APPEND k x", "overwritten type_changed overwritten", "Koc")]
    [InlineData("SET k v|SADD x a|RENAME x k", "overwritten type_changed", "Koc")]
    public void A_subscriber_on_another_node_receives_each_event_once(string commands, string events, string letters = "KA")
    {
        SetNotifications(_cluster[0], letters);
        _cluster[0].Call("SUBSCRIBE", "__keyspace@0__:k").ShouldNotBeEmpty();
        int writer = 1;
        foreach (string command in commands.Split('|'))
        {
            _cluster[writer].Call(command.Split(' ')).ShouldNotBeEmpty();
            _cluster.Run();
            writer = 3 - writer;
        }
        Payloads(_cluster[0].TakeOutput()).ShouldBe(events);
    }

    [Fact]
    public void Expired_fields_are_published_and_counted()
    {
        _cluster[1].Call("HSETEX", "k", "PX", "100", "FIELDS", "2", "a", "1", "b", "2").ShouldBe(":1");
        _cluster[1].Call("HSETEX", "k", "PX", "4000", "FIELDS", "1", "c", "3").ShouldBe(":1");
        SetNotifications(_cluster[0], "KA");
        _cluster[0].Call("SUBSCRIBE", "__keyspace@0__:k").ShouldNotBeEmpty();
        _cluster.Elapse(3_000);
        Payloads(_cluster[0].TakeOutput()).ShouldBe("hexpired");
        _cluster.Elapse(4_000);
        Payloads(_cluster[0].TakeOutput()).ShouldBe("hexpired del");
        Enumerable.Range(0, 3).Sum(node => _cluster[node].Node.KeyStats.ExpiredFields).ShouldBe(3);
    }

    [Fact]
    public void An_expired_key_publishes_a_keyevent_notification()
    {
        SetNotifications(_cluster[1], "Ex");
        _cluster[0].Call("PSUBSCRIBE", "__key*").ShouldNotBeEmpty();
        _cluster[2].Call("SET", "k", "v", "PX", "50").ShouldBe("+OK");
        _cluster.Elapse(3_000);
        _cluster[0].TakeOutput().ShouldBe("*4 $8 pmessage $6 __key* $22 __keyevent@0__:expired $1 k");
    }

    [Fact]
    public void Events_are_published_only_while_notifications_are_enabled()
    {
        _cluster[0].Call("SUBSCRIBE", "__keyspace@0__:k", "__keyevent@0__:set").ShouldNotBeEmpty();
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(40);
        SetNotifications(_cluster[2], "KEA");
        _cluster.Elapse(40);
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(40);
        SetNotifications(_cluster[2], "");
        _cluster.Elapse(40);
        _cluster[1].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Elapse(40);
        Payloads(_cluster[0].TakeOutput()).ShouldBe("set k");
    }

    /// <summary>
    /// A write command that is missing from the event table would modify keys without a notification. The listed
    /// exceptions either choose their event at run time, as the memcached commands do, or have no event in Redis, like
    /// most consumer group commands.
    /// </summary>
    [Fact]
    public void Every_command_that_changes_a_key_has_an_event() =>
        CommandFamilies.CreateTable().All
            .Where(static spec =>
                spec is { IsWrite: true, Kind: CommandKind.Write or CommandKind.ReadModifyWrite, EventNumber: 0 }
                && !spec.Has(CommandFlags.Internal))
            .Select(static spec => spec.Name).ShouldBe(
            [
                "torc.mcdel", "torc.mcincr", "torc.mcset", "torc.mctouch", "xack", "xackdel", "xautoclaim", "xcfgset",
                "xclaim", "xdelex", "xidmprecord", "xnack",
            ]);

    [Theory]
    [InlineData("", "")]
    [InlineData("KEA", "AKE")]
    [InlineData("g$lshzxetda", "A")]
    [InlineData("Ex", "xE")]
    [InlineData("KE$n", "$nKE")]
    public void Notification_flags_are_listed_in_the_same_order_as_in_Redis(string given, string shown)
    {
        KeyEventLetters.TryParse(given, out KeyEventKinds kinds).ShouldBeTrue();
        KeyEventLetters.Show(kinds).ShouldBe(shown);
        KeyEventLetters.TryParse(given + "q", out _).ShouldBeFalse();
    }

    private void SetNotifications(LoopNode node, string letters)
    {
        KeyEventLetters.TryParse(letters, out KeyEventKinds kinds).ShouldBeTrue();
        node.Node.Configure(_cluster.Options with { KeyEvents = kinds }, RespLimits.Default);
        _cluster.Elapse(40);
    }

    /// <summary>Returns the payloads of the received messages, separated by spaces.</summary>
    private static string Payloads(string output) =>
        string.Join(' ', output.Split('*', StringSplitOptions.RemoveEmptyEntries)
            .Select(static message => message.Trim().Split(' ')[^1])
            .Where(static word => !word.StartsWith('$')));
}
