using Torc.Scripts;

namespace Torc.Tests.Scripts;

/// <summary>
/// Tests scripts that would crash or hang a server. Each must end with an error, and leave the interpreter usable.
/// </summary>
public sealed class HostileScriptTests
{
    private const long AllocatedBytesMax = 1L << 31;

    private static readonly ScriptLimits Limits = new() { MemoryBytesMax = 16 << 20, StepsMax = 20_000_000 };

    [Theory]
    [InlineData("while true do end")]
    [InlineData("repeat until false")]
    [InlineData("while true do pcall(function() while true do end end) end")]
    [InlineData("local function f() return f() end f()")]
    [InlineData("for i = 1, math.huge do end")]
    [InlineData("for k in function() return 1 end do end")]
    [InlineData("local co = coroutine.wrap(function() while true do coroutine.yield() end end) while true do co() end")]
    [InlineData("string.gsub(string.rep('x', 100), '.', function() while true do end end)")]
    [InlineData("table.sort({3, 2, 1}, function() while true do end end)")]
    [InlineData("xpcall(error, function() while true do end end)")]
    [InlineData("while true do redis.sha1hex(string.rep('x', 100000)) end")]
    [InlineData("load(function() return 'x' end)")]
    [InlineData("local s = string.rep('x', 4e6) while s .. 'a' == s .. 'a' do end")]
    [InlineData("local a, b = string.rep('x', 4e6), string.rep('x', 4e6) while a == b and not (a < b) do end")]
    [InlineData("local s = string.rep('x', 4e6) while true do local t = s:sub(2) end")]
    [InlineData("local s = string.rep('1', 4e6) while not tonumber(s) do end")]
    [InlineData("local t = {} for i = 1, 1e5 do t[i] = i end for i = 1, 1e5 do t[i] = nil end while not next(t) do end")]
    [InlineData("local t = {} for i = 0, 4e4 do t[string.char(i % 256, i / 256) .. string.rep('x', 98)] = i end while true do local x = t['x'] end")]
    [Trait("Category", "Long")]
    public void An_infinite_loop_hits_a_limit(string script) => ShouldFail(script, "took too many steps", "not enough memory");

    [Theory]
    [InlineData("local function f() return 1 + f() end f()")]
    [InlineData("local t = setmetatable({}, {__index = function(t, k) return t[k] .. 'x' end}) return t.x")]
    [InlineData("local t = setmetatable({}, {__newindex = function(t, k, v) t[k] = v end}) t.x = 1")]
    [InlineData("local m = {} m.__add = function(a, b) return (a + b) + 1 end local t = setmetatable({}, m) return t + t")]
    [InlineData("local m = {} m.__concat = function(a, b) return (a .. b) .. 'x' end local t = setmetatable({}, m) return t .. t")]
    [InlineData("local m = {} m.__eq = function(a, b) return not (a == b) end return setmetatable({}, m) == setmetatable({}, m)")]
    [InlineData("local m = {} m.__lt = function(a, b) return not (a < b) end return setmetatable({}, m) < setmetatable({}, m)")]
    [InlineData("local m = {} m.__call = function(self) return 1 + self() end return setmetatable({}, m)()")]
    [InlineData("local m = {} m.__tostring = function(self) return 'x' .. tostring(self) end return tostring(setmetatable({}, m))")]
    [InlineData("local m = {__tostring = tostring} return tostring(setmetatable({}, m))")]
    [InlineData("local m = {} m.__call = tostring m.__tostring = setmetatable({}, m) return tostring(m.__tostring)")]
    [InlineData("local function f() return (string.gsub('x', 'x', f)) end f()")]
    [InlineData("local function f() table.sort({2, 1}, f) end f()")]
    [InlineData("local function f() error(select(2, pcall(f))) end f()")]
    [InlineData("local function f() coroutine.wrap(f)() end f()")]
    [InlineData("local function f() local ok, e = xpcall(f, f) if not ok then error(e, 0) end end f()")]
    [InlineData("local m = {} for i = 1, 200 do m = setmetatable({}, {__index = m}) end return m.x")]
    public void Infinite_recursion_hits_a_limit(string script) => ShouldFail(script, "stack overflow", "not enough memory", "loop in gettable", "took too many steps");

    [Theory]
    [InlineData("return string.rep('x', 1e10)")]
    [InlineData("return string.rep(string.rep('x', 1e6), 1e6)")]
    [InlineData("local s = 'x' while true do s = s .. s end")]
    [InlineData("local t = {} while true do t[#t + 1] = {} end")]
    [InlineData("local t = {} while true do t = {t} end")]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = i end")]
    [InlineData("local t = {} for i = 1, 1e9 do t['k' .. i] = i end")]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = function() return i end end")]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = coroutine.create(function() end) end")]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = select(2, pcall(error)) or tostring({}) end")]
    [InlineData("local t = {} t[2 ^ 26] = 1 for i = 1, 2 ^ 26 do t[i] = 1 end")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 1e4 do t[i] = s end return table.concat(t)")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 1e4 do t[i] = s end return cjson.encode(t)")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 1e4 do t[i] = s end return cmsgpack.pack(t)")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 1e4 do t[i] = s end return t")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 5e3 do t[i] = s end return redis.call(unpack(t))")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 5e3 do t[i] = s end return string.format(string.rep('%s', 5e3), unpack(t))")]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 5e3 do t[i] = s end return struct.pack(string.rep('s', 5e3), unpack(t))")]
    [InlineData("return string.gsub(string.rep('x', 1e5), '.*', string.rep('%0', 1e5))")]
    [InlineData("return cjson.decode('[' .. string.rep('[],', 3e6) .. '1]')")]
    [InlineData("return cmsgpack.unpack(string.rep('\\144', 5e6))")]
    [InlineData("local t = {1} for i = 1, 100 do t = {t, t} end return t")]
    [InlineData("local t = {1} for i = 1, 100 do t = {t, t} end return cjson.encode(t)")]
    [InlineData("local t = {} for i = 1, 1e4 do t[i] = loadstring('return function() return \"' .. string.rep('x', 1e5) .. i .. '\" end')() end")]
    [InlineData("return loadstring('return {' ..  string.rep('1,', 5e6) .. '}')()")]
    public void Huge_values_hit_a_limit(string script) => ShouldFail(script, "not enough memory", "took too many steps", "stack overflow", "table overflow");

    [Theory]
    [InlineData("return string.find(string.rep('x', 30), string.rep('x?', 30) .. string.rep('x', 30))")]
    [InlineData("return string.find(string.rep('a', 1e5), string.rep('.-', 20) .. 'b')")]
    [InlineData("return string.rep('a', 1e5):match('(.*)(.*)(.*)(.*)b')")]
    [InlineData("return string.find(string.rep('(', 1e5), '%b()' .. string.rep('.*', 5) .. 'x')")]
    public void Catastrophic_pattern_backtracking_hits_a_limit(string script) => ShouldFail(script, "pattern too complex", "took too many steps");

    [Theory]
    [InlineData("return ", "(", "x", ")")]
    [InlineData("return ", "{", "", "}")]
    [InlineData("return ", "- ", "x", "")]
    [InlineData("return ", "not ", "x", "")]
    [InlineData("return ", "x .. ", "x", "")]
    [InlineData("return ", "x ^ ", "x", "")]
    [InlineData("return ", "function() return ", "1", " end")]
    [InlineData("return ", "f(", "", ")")]
    [InlineData("", "do ", "", "end ")]
    public void Deeply_nested_source_is_rejected(string start, string open, string middle, string close)
    {
        using ScriptPlayer player = Player();
        player.Play(start + Repeat(open) + middle + Repeat(close)).ShouldContain("chunk has too many syntax levels");
    }

    [Theory]
    [InlineData("return x", ".x", "")]
    [InlineData("return x", "()", "")]
    [InlineData("return 1", " + x", "")]
    [InlineData("if KEYS then ", "elseif x then ", " end return 1")]
    public void Very_long_expression_and_branch_chains_do_not_crash_the_compiler(string start, string part, string end)
    {
        using ScriptPlayer player = Player();
        player.Play(start + Repeat(part) + end).ShouldMatch("chunk has too many syntax levels|nonexistent global variable|:1");
    }

    [Fact]
    public void Deeply_nested_data_is_rejected()
    {
        ShouldFail("cjson.decode_max_depth(1e9) return cjson.decode(string.rep('[', 1e6))", "nested");
        ShouldFail("cjson.encode_max_depth(1e9) local t = {} t[1] = t return cjson.encode(t)", "excessive nesting", "not enough memory");
        ShouldFail("return cmsgpack.unpack(string.rep('\\145', 1e6))", "input", "not enough memory");
    }

    [Fact]
    public void Unreachable_memory_does_not_count_toward_the_limit()
    {
        using ScriptPlayer player = Player();
        player.Play("local n = 0 for i = 1, 100 do local s = string.rep('x', 1e6) n = n + #s end return n").ShouldBe(":100000000\\r\\n");
        player.Play("for i = 1, 100000 do local t = {i, {i}} end return 1").ShouldBe(":1\\r\\n");
    }

    [Fact]
    public void A_long_script_pauses_so_that_other_scripts_can_run()
    {
        CompiledScript.TryCompile("local n = 0 for i = 1, 1000000 do n = n + i end return n"u8, out CompiledScript? script, out _).ShouldBeTrue();
        using var slow = new ScriptMachine(Limits);
        using ScriptPlayer other = Player();
        var arguments = new ScriptArguments(new(), 0, 0);
        int pauses = 0;
        ScriptStep step = slow.Start(script, arguments);
        for (; step == ScriptStep.Paused; step = slow.Continue(), pauses++)
            other.Play("return 1").ShouldBe(":1\\r\\n");
        step.ShouldBe(ScriptStep.Ended);
        ScriptCase.Escape(slow.Reply).ShouldBe(":500000500000\\r\\n");
        pauses.ShouldBeInRange(10, 100);
    }

    [Fact]
    public void Pcall_cannot_catch_a_kill_by_the_host()
    {
        CompiledScript.TryCompile("while true do pcall(redis.call, 'x') end"u8, out CompiledScript? script, out _).ShouldBeTrue();
        using var machine = new ScriptMachine(Limits);
        machine.Start(script, new ScriptArguments(new(), 0, 0)).ShouldBe(ScriptStep.CallsCommand);
        machine.Stop("Script killed by user with SCRIPT KILL...").ShouldBe(ScriptStep.Failed);
        ScriptCase.Escape(machine.Reply).ShouldBe($"-ERR Script killed by user with SCRIPT KILL... script: {script.Hash}, on @user_script:1.\\r\\n");
    }

    private static ScriptPlayer Player() => new((_, _) => "+OK\r\n"u8.ToArray(), Limits);

    private static void ShouldFail(string script, params string[] errors)
    {
        using ScriptPlayer player = Player();
        long before = GC.GetAllocatedBytesForCurrentThread();
        string reply = player.Play(script);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(AllocatedBytesMax);
        errors.ShouldContain(error => reply.StartsWith('-') && reply.Contains(error), reply[..Math.Min(reply.Length, 300)]);
        player.Play("return 1").ShouldBe(":1\\r\\n");
    }

    private static string Repeat(string text) => string.Concat(Enumerable.Repeat(text, 50_000));
}
