using Torc.Base;
using Torc.Scripts;
using Torc.Scripts.Replies;
using Torc.Scripts.Values;

namespace Torc.Tests.Scripts;

/// <summary>
/// When a Lua value refers to the same table many times, the encoders copy the table's earlier output instead of
/// traversing it again. A value of exponential size then hits the memory limit quickly.
/// </summary>
public sealed class SharedTableTests
{
    private const int MemoryBytes = 4 << 20;
    private const string Wide = "local t = {} for i = 1, 3000 do t[i] = 1 end t[3001] = t ";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reply_of_shared_tables_is_refused_after_little_work(bool isCyclic)
    {
        var heap = new Heap();
        heap.Reset(MemoryBytes);
        var table = new LuaTable(heap);
        for (int level = 0; level < 60; level++)
        {
            LuaTable outer = isCyclic ? table : new LuaTable(heap);
            outer[1] = outer[2] = table;
            table = outer;
        }
        using var bytes = new ByteWriter();
        var writer = new ReplyWriter(bytes, heap);
        Should.Throw<LuaError>(() => writer.Write(table));
        writer.SlotsWalked.ShouldBeLessThan(30_000);
        bytes.Length.ShouldBeLessThanOrEqualTo(MemoryBytes);
    }

    [Theory]
    [InlineData("local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)")]
    [InlineData("local t = {} for i = 1, 60 do t = {a = t, b = {t}} end return cjson.encode(t)")]
    [InlineData("local t = {} for i = 1, 60 do t = {t, t, t, t} end return cmsgpack.pack(t)")]
    [InlineData("local t = {} for i = 1, 4 do t[i] = t end return cmsgpack.pack(t)")]
    public void Encoding_shared_tables_is_refused_after_few_steps(string source)
    {
        Run(source, out long steps).ShouldContain("not enough memory");
        steps.ShouldBeLessThan(MemoryBytes / 32);
    }

    [Theory]
    [InlineData("t")]
    [InlineData("cjson.encode(t)")]
    [InlineData("cmsgpack.pack(t)")]
    public void Shared_tables_encode_the_same_as_separate_equal_tables(string result)
    {
        const string Shared = "local t = {'x'} for i = 1, 13 do t = {t, i, {t}} end return ";
        const string Separate = "local function f(i) return i == 0 and {'x'} or {f(i - 1), i, {f(i - 1)}} end local t = f(13) return ";
        string expected = Run(Separate + result, out _);
        expected.ShouldNotStartWith("-");
        Run(Shared + result, out _).ShouldBe(expected);
    }

    [Theory]
    [InlineData(Wide + "return t", "-ERR reached lua stack limit")]
    [InlineData(Wide + "return cjson.encode(t)", "excessive nesting (1001)")]
    [InlineData("local t = {} for i = 1, 14 do t = {t, t} end cjson.encode_max_depth(16) return cjson.encode({t, {t}})", "excessive nesting (17)")]
    public void The_depth_limit_also_applies_to_shared_tables(string source, string error) => Run(source, out _, 2 * MemoryBytes).ShouldContain(error);

    [Fact]
    public void A_small_cyclic_table_gives_an_error_at_the_maximum_depth() =>
        Run("local a = {} local b = {a} a[1] = b return a", out _).ShouldEndWith("*1\r\n-ERR reached lua stack limit\r\n");

    private static string Run(string source, out long steps, int memoryBytes = MemoryBytes)
    {
        CompiledScript.TryCompile(System.Text.Encoding.ASCII.GetBytes(source), out CompiledScript? script, out _).ShouldBeTrue();
        using var machine = new ScriptMachine(new ScriptLimits { MemoryBytesMax = memoryBytes, StepsPerSlice = 1_000_000_000 });
        machine.Start(script, new ScriptArguments(new(), 0, 0)).ShouldNotBe(ScriptStep.Paused);
        steps = machine.StepsTaken;
        return System.Text.Encoding.Latin1.GetString(machine.Reply);
    }
}
