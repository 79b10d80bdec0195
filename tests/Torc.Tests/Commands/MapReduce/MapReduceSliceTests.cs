using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Torc.Scripts.Mapping;

namespace Torc.Tests.Commands.MapReduce;

/// <summary>
/// A map-reduce job can be canceled or time out only between steps, so one large value must be processed in several
/// steps.
/// </summary>
public sealed class MapReduceSliceTests
{
    private const string Tree = "local function tree() local t = {} for i = 1, 14 do t = {t, t} end return t end ";

    [Fact]
    public void A_table_with_shared_subtables_is_serialized_in_several_steps()
    {
        (string reply, int steps) = Reduce(Tree + "return {map = function() emit(1, 1) end, reduce = tree}");
        reply.ShouldBe(":1\r\n" + Enumerable.Range(0, 14).Aggregate("*0\r\n", static (inner, _) => $"*2\r\n{inner}{inner}"));
        steps.ShouldBeGreaterThan(5);
    }

    [Fact]
    public void A_large_table_in_a_partial_result_is_read_in_several_steps()
    {
        (string reply, int steps) = Reduce(Tree + """
            return {
              map = function() emit(1, {[tree()] = 'v', no = false}) emit(2, {no = false}) end,
              reduce = function(name, all)
                if all[1].no ~= false then return 'lost' end
                for t, v in pairs(all[1]) do
                  if v then while t[2] do t, v = t[2], v .. #t end return v end
                end
                return 'none'
              end,
            }
            """);
        reply.ShouldBe($":1\r\n$15\r\nv{new string('2', 14)}\r\n:2\r\n$4\r\nnone\r\n");
        steps.ShouldBeGreaterThan(10);
    }

    /// <summary>
    /// Runs the script over a single key, and returns the reply and the number of steps in the reduce phase.
    /// </summary>
    private static (string Reply, int Steps) Reduce(string source)
    {
        CompiledScript.TryCompile(Encoding.UTF8.GetBytes(source), out CompiledScript? script, out string? error).ShouldBeTrue(error);
        using var row = new ByteWriter();
        MappedRows.Begin(row, MappedKind.String, "k"u8, 1);
        row.WriteBlob("v"u8);
        (byte[] reply, int steps) = Run(script!, RespProtocol.Resp2, Run(script!, null, row.Written.ToArray()).Output);
        return (Encoding.UTF8.GetString(reply), steps);
    }

    private static (byte[] Output, int Steps) Run(CompiledScript script, RespProtocol? protocol, byte[] input)
    {
        using var none = new CommandBuffer();
        var machine = new MapReduceMachine(script, none, 0, protocol, 64 << 20, 0);
        machine.Feed(input);
        machine.EndInput();
        int steps = 1;
        while (machine.Step() == MapReduceStep.Paused)
            steps++;
        machine.Error.ShouldBeNull();
        return (machine.Output.ToArray(), steps);
    }
}
