using Torc.Scripts;

namespace Torc.Tests.Scripts;

/// <summary>
/// Tests that Lua's library functions charge steps in proportion to their work. A script pauses, and its limits are
/// checked, only when it runs out of steps, so uncharged work blocks the node.
/// </summary>
public sealed class LibraryCostTests
{
    private const string LongArray = "local t = {} for i = 1, 2 ^ 16 do t[i] = '' end ";
    private const string LongText = "local s = (' '):rep(4e6) ";

    /// <summary>Builds a table that has only 22 keys, but for which Lua's length operator (#) returns 2^21.</summary>
    private const string SparseTable = "local t = {} for i = 21, 0, -1 do t[2 ^ i] = 1 end ";

    [Theory]
    [InlineData("table.insert({}, -2 ^ 21, 1)")]
    [InlineData(SparseTable + "table.insert(t, 1, 1)")]
    [InlineData(SparseTable + "table.remove(t, 1)")]
    [InlineData("local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end table.sort(t)")]
    public void A_long_call_is_interrupted_at_the_step_limit(string script)
    {
        using ScriptPlayer player = Player(stepsMax: 100_000);
        player.Play(script).ShouldContain("took too many steps");
        player.Machine.StepsTaken.ShouldBeLessThan(110_000);
    }

    [Theory]
    [InlineData(LongArray, "t[-1] = nil")]
    [InlineData(LongArray + "t[#t] = {} ", "pcall(table.concat, t)")]
    [InlineData(LongArray + "t[#t] = {} ", "pcall(table.sort, t)")]
    [InlineData(LongArray + "t[65000] = nil for i = 0, 14 do t[65537 * 2 ^ i] = 1 end ", "local n = #t")]
    [InlineData(LongText, "tonumber(s)")]
    [InlineData(LongText + "s = s .. 1 ", "local n = s + 1")]
    [InlineData("local s = ('x'):rep(7e3) ", "for i = 1, 10 do s:byte(1, -1) end")]
    [InlineData("", "string.find(('x'):rep(15), ('x?'):rep(15) .. 'y')")]
    [InlineData("", "string.find(('x'):rep(100), '[' .. ('y'):rep(2e4) .. ']')")]
    [InlineData("local s = ('ab'):rep(1e4) ", "string.find(s .. s, s .. 'bb', 1, true)")]
    public void Work_that_grows_with_the_input_is_charged(string setup, string work)
    {
        using ScriptPlayer player = Player();
        player.Play(setup).ShouldNotStartWith("-");
        long setupSteps = player.Machine.StepsTaken;
        player.Play(setup + work).ShouldNotStartWith("-");
        (player.Machine.StepsTaken - setupSteps).ShouldBeGreaterThan(10_000);
    }

    [Theory]
    [InlineData("select(2, ('x'):rep(1e5):gsub('x', 'y'))", 100_000)]
    [InlineData("select('#', select(2 ^ 31 - 1, 1))", 0)]
    [InlineData("(('ab'):rep(500) .. 'c'):find(('ab'):rep(200) .. 'c', 2, true)", 601)]
    [InlineData("('ab'):rep(500):find(('ab'):rep(200) .. 'c', 1, true) or -1", -1)]
    [InlineData("('1' .. ('0'):rep(1e5) .. '1'):find(('0'):rep(2e4) .. '1', 1, true)", 80_002)]
    [InlineData("('a'):rep(750):find('[' .. ('ab'):rep(32) .. ']+=') or -1", -1)]
    [InlineData("(function(s) for i = 1, 1e3 do tonumber(s) end return 1 end)(('x'):rep(1e6))", 1)]
    public void Large_arguments_give_the_right_result(string expression, int expected)
    {
        using ScriptPlayer player = Player();
        player.Play($"return {expression}").ShouldBe($":{expected}\\r\\n");
    }

    [Theory]
    [InlineData("table.insert(t, -1, 9)", "9 nil nil 1 nil 3 4")]
    [InlineData("table.insert(t, '1.5', 9)", "nil nil 9 1 nil 3 4")]
    [InlineData("t[0] = table.remove(t, 1)", "nil 1 nil 3 4 nil nil")]
    public void Items_are_shifted_across_holes_without_metamethods(string change, string expected)
    {
        using ScriptPlayer player = Player();
        player.Play($$"""
            local t, items = setmetatable({1, nil, 3, 4, [0] = false}, {__index = error, __newindex = error}), {}
            {{change}}
            for i = -1, 5 do items[i + 2] = rawget(t, i) or 'nil' end
            return {ok = table.concat(items, ' ')}
            """).ShouldBe($"+{expected}\\r\\n");
    }

    [Theory]
    [InlineData("struct.unpack(s, s)")]
    [InlineData("cmsgpack.unpack(s)")]
    public void Unpacked_values_count_toward_the_memory_limit(string call)
    {
        using ScriptPlayer player = Player();
        long before = GC.GetAllocatedBytesForCurrentThread();
        player.Play($"local s = ('b'):rep(3e6) {call}").ShouldStartWith("-");
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(32 << 20);
    }

    [Fact]
    public void Each_call_of_os_clock_advances_the_clock_by_at_least_100_ns()
    {
        using ScriptPlayer player = Player();
        player.Play("local calls = 0 while os.clock() < 0.01 do calls = calls + 1 end return calls <= 1e5")
            .ShouldBe(":1\\r\\n");
    }

    private static ScriptPlayer Player(long stepsMax = 20_000_000) =>
        new(static (_, _) => [], new ScriptLimits { StepsMax = stepsMax, MemoryBytesMax = 16 << 20 });
}
