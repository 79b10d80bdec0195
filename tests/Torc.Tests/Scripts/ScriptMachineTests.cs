using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Tests.Scripts;

/// <summary>Tests the interface between the Lua interpreter and its host, apart from the replies of scripts.</summary>
public sealed class ScriptMachineTests
{
    private const int AllocatedBytesMax = 600;

    private readonly List<string> _commands = [];
    private readonly ScriptPlayer _player;

    public ScriptMachineTests() => _player = new ScriptPlayer((command, protocol) =>
    {
        _commands.Add(string.Join(' ', Enumerable.Range(0, command.Count).Select(at => ScriptCase.Escape(command[at]))));
        return protocol == RespProtocol.Resp3 ? "_\r\n"u8.ToArray() : "$-1\r\n"u8.ToArray();
    });

    [Fact]
    public void Command_arguments_keep_their_exact_bytes_and_precision()
    {
        _player.Play("return redis.call('SET', 'a\\0\\255\\r\\n', 3, 1e9, 1e17, 0.1, -0, 1/3, 2^70, -1.5)");
        _commands.ShouldBe(["SET a\\x00\\xff\\r\\n 3 1000000000 100000000000000000 0.1 0 0.3333333333333333 1180591620717411300000 -1.5"]);
    }

    [Fact]
    public void A_script_chooses_the_protocol_of_its_commands()
    {
        _player.Play("return type(redis.call('GET', 'x'))").ShouldBe("$7\\r\\nboolean\\r\\n");
        _player.Play("redis.setresp(3) return type(redis.call('GET', 'x'))").ShouldBe("$3\\r\\nnil\\r\\n");
        _player.Play("return type(redis.call('GET', 'x'))").ShouldBe("$7\\r\\nboolean\\r\\n");
    }

    [Fact]
    public void Acl_check_cmd_asks_the_host()
    {
        CompiledScript.TryCompile("return redis.acl_check_cmd('GET', 'x')"u8, out CompiledScript? script, out _).ShouldBeTrue();
        using var machine = new ScriptMachine(new ScriptLimits());
        var arguments = new ScriptArguments(new(), 0, 0);
        foreach ((byte[] answer, string reply) in ((byte[], string)[])[(":1\r\n"u8.ToArray(), ":1\\r\\n"), (":0\r\n"u8.ToArray(), "$-1\\r\\n")])
        {
            machine.Start(script, arguments).ShouldBe(ScriptStep.AsksPermission);
            machine.Command.Count.ShouldBe(2);
            machine.Resume(answer).ShouldBe(ScriptStep.Ended);
            ScriptCase.Escape(machine.Reply).ShouldBe(reply);
        }
        machine.Start(script, arguments).ShouldBe(ScriptStep.AsksPermission);
        machine.Resume("-ERR Invalid command passed to redis.acl_check_cmd()\r\n"u8).ShouldBe(ScriptStep.Failed);
    }

    [Fact]
    public void No_state_leaks_from_one_script_to_the_next()
    {
        _player.Play("cjson.encode_number_precision(3) math.randomseed(9) getmetatable('').x = 1").ShouldContain("readonly table");
        _player.Play("return cjson.encode(1 / 3)").ShouldBe("$16\\r\\n0.33333333333333\\r\\n");
        string first = _player.Play("return tostring(math.random())");
        _player.Play("return tostring(math.random())").ShouldBe(first);
        _player.Play("return #KEYS + #ARGV", "2 a b c").ShouldBe(":3\\r\\n");
        _player.Play("return #KEYS + #ARGV").ShouldBe(":0\\r\\n");
    }

    [Fact]
    public void Math_random_gives_the_same_numbers_as_in_Redis() =>
        _player.Play("math.randomseed(0) return {tostring(math.random()), tostring(math.random())}")
            .ShouldBe("*2\\r\\n$16\\r\\n0.17082803611217\\r\\n$16\\r\\n0.74990198051087\\r\\n");

    [Fact]
    public void Scripts_see_the_version_that_INFO_reports() =>
        _player.Play("return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}").ShouldBe($"*2\\r\\n$5\\r\\n8.8.0\\r\\n:{0x00080800}\\r\\n");

    [Fact]
    public void Logs_reach_the_host()
    {
        var lines = new List<string>();
        _player.Machine.Log = (level, line) => lines.Add($"{level}: {ScriptCase.Escape(line)}");
        _player.Play("redis.log(redis.LOG_WARNING, 'a', 5, 'b')");
        lines.ShouldBe(["Warning: a 5 b"]);
    }

    [Fact]
    public void A_library_lists_its_functions()
    {
        byte[] source = """
            #!lua name=mylib
            local calls = 0
            redis.register_function('count', function() calls = calls + 1 return calls end)
            redis.register_function{function_name = 'about', description = 'says it', flags = {'no-writes', 'allow-stale'}, callback = function(keys, args) return {keys, args} end}
            """u8.ToArray();
        FunctionLibrary.TryLoad(source, _player.Machine, out FunctionLibrary? library, out _).ShouldBeTrue();
        library.Name.ShouldBe("mylib");
        library.Functions.ShouldBe(
        [
            new ScriptFunction("about", "says it", ScriptFlags.NoWrites | ScriptFlags.AllowStale),
            new ScriptFunction("count", null, ScriptFlags.None)
        ]);
        using var another = new ScriptMachine(new ScriptLimits());
        another.Start(library, "COUNT", new ScriptArguments(new(), 0, 0)).ShouldBe(ScriptStep.Ended);
        ScriptCase.Escape(another.Reply).ShouldBe(":1\\r\\n");
    }

    [Fact]
    public void A_small_script_allocates_little()
    {
        CompiledScript.TryCompile("return redis.call('GET', KEYS[1])"u8, out CompiledScript? script, out _).ShouldBeTrue();
        var command = new CommandBuffer();
        command.Add("key"u8);
        const int Runs = 1000;
        long before = 0;
        for (int run = -Runs; run < Runs; run++)
        {
            if (run == 0)
                before = GC.GetAllocatedBytesForCurrentThread();
            _player.Machine.Start(script, new ScriptArguments(command, 0, 1));
            _player.Machine.Resume("$5\r\nvalue\r\n"u8);
        }
        ((GC.GetAllocatedBytesForCurrentThread() - before) / Runs).ShouldBeLessThan(AllocatedBytesMax);
    }
}
