using Torc.Protocols.Resp;

namespace Torc.Tests.Protocols.Resp;

public sealed class RespLimitsTests
{
    private static readonly RespLimits Small = new() { ArgumentsMax = 5, BulkBytesMax = 20, CommandBytesMax = 40, InlineBytesMax = 30 };

    [Theory]
    [InlineData("*11\r\n", "…")]
    [InlineData("*2147483648\r\n", "ERR Protocol error: invalid multibulk length")]
    [InlineData("*1\r\n$16385\r\n", "…")]
    [InlineData("*1\r\n$100000000000\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("*1\r\n$-1\r\n", "ERR Protocol error: invalid bulk length")]
    [InlineData("*1\r\n$4\r\nPING\r\nPING\n", "[PING][PING]")]
    [InlineData("*10\r\n$16384\r\n", "…")]
    public void Before_authentication_the_limits_are_those_of_Redis(string input, string transcript) =>
        ParseWithEverySplit(input, RespLimits.BeforeAuthentication).ShouldBe(transcript);

    [Fact]
    public void The_largest_allowed_command_is_read_before_authentication()
    {
        string argument = "$16384\r\n" + new string('x', 16384) + "\r\n";
        string input = "*10\r\n" + string.Concat(Enumerable.Repeat(argument, 10));
        string transcript = CommandFeed.InOnePiece(RespCorpus.Bytes(input), RespLimits.BeforeAuthentication);
        transcript.Length.ShouldBe(10 * 16384 + 11);
    }

    [Theory]
    [InlineData("*5\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n$1\r\ne\r\n", "[a|b|c|d|e]")]
    [InlineData(
        "*6\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n$1\r\ne\r\n$0\r\n\r\n",
        "(ERR too many arguments: 6 are over the limit of 5 for one command)")]
    [InlineData(
        "*2\r\n$21\r\n012345678901234567890\r\n$1\r\na\r\n",
        "(ERR argument too long: 21 bytes are over the limit of 20 bytes, which proto-max-bulk-len sets)")]
    [InlineData("*2\r\n$20\r\n01234567890123456789\r\n$12\r\n012345678901\r\n", "[01234567890123456789|012345678901]")]
    [InlineData(
        "*2\r\n$20\r\n01234567890123456789\r\n$13\r\n0123456789012\r\n",
        "(ERR command too large: its arguments are over the limit of 40 bytes, which client-query-buffer-limit sets)")]
    [InlineData("*6\r\n$21\r\n012345678901234567890\r\n$1\r\nb", "…")]
    public void A_command_over_a_limit_is_skipped_and_refused_and_the_next_one_is_read(string input, string transcript)
    {
        bool isComplete = transcript != "…";
        ParseWithEverySplit("PING\r\n" + input + (isComplete ? "*1\r\n$4\r\nPONG\r\nPING\r\n" : ""), Small).ShouldBe("[PING]" + transcript + (isComplete ? "[PONG][PING]" : ""));
    }

    [Theory]
    [InlineData(11, 1, "(NOAUTH Authentication required: unauthenticated multibulk length is limited to 10 arguments)")]
    [InlineData(2, 16_385, "(NOAUTH Authentication required: unauthenticated bulk length is limited to 16384 bytes)")]
    public void An_oversized_command_is_also_skipped_and_refused_before_authentication(int arguments, int bytes, string transcript)
    {
        string command = $"*{arguments}\r\n" + string.Concat(Enumerable.Repeat($"${bytes}\r\n{new string('x', bytes)}\r\n", arguments));
        CommandFeed.InOnePiece(RespCorpus.Bytes(command + "PING\r\n"), RespLimits.BeforeAuthentication).ShouldBe(transcript + "[PING]");
    }

    [Theory]
    [InlineData("*2\r\n$21\r\n012345678901234567890x\r\n", "ERR Protocol error: invalid CRLF in request")]
    [InlineData("*6\r\n$1\r\na\r\nPING\r\n", "ERR Protocol error: expected '$', got 'P'")]
    public void Invalid_RESP_inside_a_refused_command_still_ends_the_stream(string input, string transcript) => ParseWithEverySplit(input, Small).ShouldBe(transcript);

    [Fact]
    public void A_refused_command_is_not_buffered()
    {
        const int pieceBytes = 64 * 1024, pieces = 500;
        RespLimits limits = RespLimits.Default;
        var reader = new RespCommandReader();
        using var command = new CommandBuffer();
        byte[] piece = new byte[pieceBytes];
        ReadOnlySpan<byte> input = RespCorpus.Bytes($"*2\r\n$4\r\nECHO\r\n${limits.BulkBytesMax + pieceBytes * pieces}\r\n");
        reader.Read(ref input, command, limits, out _).ShouldBe(ParseOutcome.NeedMore);
        for (int given = 0; given < pieces; given++)
        {
            input = piece;
            reader.Read(ref input, command, limits, out _).ShouldBe(ParseOutcome.NeedMore);
        }
        command.CapacityBytes.ShouldBeLessThanOrEqualTo(2 * CommandBuffer.RetainedBytesMax);
        reader.Refusal.ShouldNotBeNull().Kind.ShouldBe(RespErrorKind.TooLarge);
    }

    [Theory]
    [InlineData(0, 30, "\r\n", false)]
    [InlineData(0, 30, "\n", false)]
    [InlineData(0, 31, "\r\n", true)]
    [InlineData(0, 31, "\n", true)]
    [InlineData(0, 31, "", true)]
    public void An_inline_command_may_be_as_long_as_the_limit(int spaces, int letters, string lineEnd, bool tooBig)
    {
        string line = new string(' ', spaces) + new string('x', letters);
        ParseWithEverySplit(line + lineEnd, Small).ShouldBe(
            tooBig ? "ERR Protocol error: too big inline request" : $"[{line}]");
    }

    [Theory]
    [InlineData("*", "ERR Protocol error: too big mbulk count string")]
    [InlineData("*1\r\n$", "ERR Protocol error: too big bulk count string")]
    public void An_unterminated_length_is_refused(string start, string transcript)
    {
        ParseWithEverySplit(start + new string('1', 31), Small).ShouldBe(transcript);
        ParseWithEverySplit(start + new string('\0', 31), Small).ShouldBe(transcript);
    }

    [Theory]
    [InlineData("\0", "ERR Protocol error: too big inline request")]
    [InlineData("*\0", "ERR Protocol error: too big mbulk count string")]
    [InlineData("$\0", "ERR Protocol error: too big inline request")]
    public void A_stream_without_line_ends_fails_at_the_inline_limit(string start, string transcript)
    {
        RespLimits limits = RespLimits.Default;
        using var feed = new CommandFeed(limits);
        feed.Feed(RespCorpus.Bytes(start));
        int pieces = 0;
        while (!feed.Failed && pieces++ < limits.InlineBytesMax)
            feed.Feed("payload"u8);
        feed.Finish().ShouldBe(transcript);
        (pieces * 7).ShouldBeInRange(limits.InlineBytesMax, limits.InlineBytesMax + 14);
    }

    [Fact]
    public void The_limit_for_a_bulk_is_inclusive()
    {
        RespLimits limits = RespLimits.Default;
        CommandFeed.InOnePiece(RespCorpus.Bytes($"*2\r\n${limits.BulkBytesMax}\r\n"), limits).ShouldBe("…");
    }

    [Fact]
    public void Errors_report_their_kind()
    {
        KindOf("*x\r\n", RespLimits.Default).ShouldBe(RespErrorKind.Malformed);
        KindOf("*1\r\n$21\r\n012345678901234567890\r\n", Small).ShouldBe(RespErrorKind.TooLarge);
        KindOf("*11\r\n" + string.Concat(Enumerable.Repeat("$0\r\n\r\n", 11)), RespLimits.BeforeAuthentication).ShouldBe(RespErrorKind.Unauthenticated);
        KindOf("POST / HTTP/1.1\r\n", RespLimits.Default).ShouldBe(RespErrorKind.CrossProtocol);
    }

    private static RespErrorKind? KindOf(string input, RespLimits limits)
    {
        using var feed = new CommandFeed(limits);
        feed.Feed(RespCorpus.Bytes(input));
        return feed.FailureKind;
    }

    private static string ParseWithEverySplit(string text, RespLimits limits)
    {
        byte[] input = RespCorpus.Bytes(text);
        string transcript = CommandFeed.InOnePiece(input, limits);
        CommandFeed.ByteByByte(input, limits).ShouldBe(transcript);
        for (int split = 1; split < input.Length; split++)
            CommandFeed.SplitAt(input, split, limits).ShouldBe(transcript, $"cut at byte {split}");
        return transcript;
    }
}
