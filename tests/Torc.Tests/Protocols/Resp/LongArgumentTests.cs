using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Protocols.Resp;

/// <summary>Arguments that outgrow their array several times while they arrive.</summary>
public sealed class LongArgumentTests
{
    private static readonly RespLimits Limits = new() { BulkBytesMax = 64 << 20, CommandBytesMax = 128 << 20 };

    [Theory]
    [InlineData(1UL, 70_000)]
    [InlineData(2UL, 3 << 20)]
    [InlineData(3UL, 20 << 20)]
    public void Long_arguments_arrive_intact_in_pieces_of_any_size(ulong seed, int pieceBytesMax)
    {
        var random = new SeededRandom(seed);
        byte[][] arguments = [.. ((int[])[4, 5 << 20, 3, (12 << 20) + 1, 2 << 20]).Select(length => new byte[length])];
        using var bytes = new ByteWriter();
        bytes.ArrayHeader(arguments.Length);
        foreach (byte[] argument in arguments)
        {
            random.Fill(argument);
            bytes.Bulk(argument);
        }
        var reader = new RespCommandReader();
        using var command = new CommandBuffer();

        for (ReadOnlySpan<byte> rest = bytes.Written; !rest.IsEmpty;)
        {
            ReadOnlySpan<byte> piece = rest[..Math.Min(rest.Length, 1 + random.Below(pieceBytesMax))];
            rest = rest[piece.Length..];
            reader.Read(ref piece, command, Limits, out _)
                .ShouldBe(rest.IsEmpty ? ParseOutcome.Command : ParseOutcome.NeedMore);
        }

        for (int index = 0; index < arguments.Length; index++)
            command[index].SequenceEqual(arguments[index]).ShouldBeTrue($"argument {index}");
    }

    [Fact]
    public void An_argument_abandoned_while_its_buffer_grows_does_not_leak_into_the_next_command()
    {
        var reader = new RespCommandReader();
        using var command = new CommandBuffer();
        ReadOnlySpan<byte> input = "*1\r\n$33554432\r\n"u8;
        while (command.CapacityBytes < 8 << 20)
        {
            reader.Read(ref input, command, Limits, out _).ShouldBe(ParseOutcome.NeedMore);
            input = new byte[64 << 10];
        }

        reader.Reset();
        input = "*1\r\n$4\r\nPI"u8;
        reader.Read(ref input, command, Limits, out _).ShouldBe(ParseOutcome.NeedMore);
        input = "NG\r\n"u8;
        reader.Read(ref input, command, Limits, out _).ShouldBe(ParseOutcome.Command);

        command[0].SequenceEqual("PING"u8).ShouldBeTrue();
    }
}
