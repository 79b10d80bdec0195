using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Protocols.Resp;

public sealed class CommandBufferTests
{
    [Fact]
    public void Arguments_come_back_in_order()
    {
        using CommandBuffer command = Of("SET", "", "value");
        command.Count.ShouldBe(3);
        Text(command).ShouldBe("SET||value");
        command.ArgumentBytes.ShouldBe(8);
        command.BytesWithOverhead.ShouldBe(8 + 3 * CommandBuffer.ArgumentOverheadBytes);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void An_index_out_of_range_throws(int index)
    {
        using CommandBuffer command = Of("PING");
        Should.Throw<InvariantException>(() => command[index].Length);
    }

    [Fact]
    public void A_copy_is_independent()
    {
        using CommandBuffer original = Of("MSET", "a", "1");
        using CommandBuffer copy = Of("something", "else", "that", "is", "longer");
        copy.CopyFrom(original);
        original.Clear();
        original.Add("overwritten"u8);
        Text(copy).ShouldBe("MSET|a|1");
        copy.Add("b"u8);
        Text(copy).ShouldBe("MSET|a|1|b");
        Text(original).ShouldBe("overwritten");
    }

    [Fact]
    public void A_copy_of_an_empty_buffer_is_empty()
    {
        using var original = new CommandBuffer();
        using CommandBuffer copy = Of("GET", "a");
        copy.CopyFrom(original);
        copy.Count.ShouldBe(0);
        copy.ArgumentBytes.ShouldBe(0);
    }

    [Fact]
    public void Clear_releases_large_arrays_and_keeps_small_ones()
    {
        using CommandBuffer command = Of("SET", "k", new string('v', 200));
        command.Clear();
        long small = command.CapacityBytes;
        small.ShouldBeGreaterThan(0);
        command.Add(new byte[100_000]);
        for (int index = 0; index < 10_000; index++)
            command.Add([]);
        command.CapacityBytes.ShouldBeGreaterThan(140_000);
        command.Clear();
        command.CapacityBytes.ShouldBe(0);
        command.Add("again"u8);
        Text(command).ShouldBe("again");
    }

    [Fact]
    public void A_short_command_needs_no_arrays()
    {
        using CommandBuffer command = Of("SET", "lock:000000000042", "token", "NX", "PX", "30000");
        command.CapacityBytes.ShouldBe(0);
    }

    [Theory]
    [InlineData(11UL)]
    [InlineData(12UL)]
    public void The_buffer_behaves_like_a_list_of_arrays(ulong seed)
    {
        const int steps = 5_000, argumentsMax = 200;
        var random = new SeededRandom(seed);
        var model = new List<byte[]>();
        using var command = new CommandBuffer();
        using var copy = new CommandBuffer();
        for (int step = 0; step < steps; step++)
        {
            if (model.Count == argumentsMax || random.Chance(0.02))
            {
                command.Clear();
                model.Clear();
            }
            byte[] argument = new byte[random.Chance(0.99) ? random.Below(30) : random.Below(20_000)];
            random.Fill(argument);
            command.Add(argument);
            model.Add(argument);
            int probe = random.Below(model.Count);
            command.Count.ShouldBe(model.Count, $"seed {seed}, step {step}");
            command[probe].SequenceEqual(model[probe]).ShouldBeTrue($"seed {seed}, step {step}");
            if (!random.Chance(0.05))
                continue;
            copy.CopyFrom(command);
            copy.Count.ShouldBe(model.Count);
            for (int index = 0; index < model.Count; index++)
                copy[index].SequenceEqual(model[index]).ShouldBeTrue($"seed {seed}, step {step}, copied argument {index}");
        }
    }

    private static CommandBuffer Of(params string[] arguments)
    {
        var command = new CommandBuffer();
        foreach (string argument in arguments)
            command.Add(Encoding.UTF8.GetBytes(argument));
        return command;
    }

    private static string Text(CommandBuffer command) =>
        string.Join('|', Enumerable.Range(0, command.Count).Select(index => Encoding.UTF8.GetString(command[index])));
}
