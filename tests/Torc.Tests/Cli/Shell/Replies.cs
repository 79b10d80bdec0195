using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Tests.Cli.Shell;

/// <summary>Parses RESP replies from their wire format, for use as test data.</summary>
internal static class Replies
{
    /// <param name="sent">The reply as Latin-1 text, with one character per byte.</param>
    public static RespValue Of(string sent)
    {
        ReadOnlySpan<byte> input = Encoding.Latin1.GetBytes(sent);
        new RespReplyReader().Read(ref input, out RespValue? reply, out _).ShouldBe(ReplyOutcome.Reply);
        return reply!;
    }
}
