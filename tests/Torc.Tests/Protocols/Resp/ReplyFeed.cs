using System.Buffers;
using Torc.Protocols.Resp;

namespace Torc.Tests.Protocols.Resp;

/// <summary>
/// Feeds bytes to a reply reader in chosen pieces, and records the results as text that tests can compare.
/// </summary>
internal sealed class ReplyFeed(RespReplyLimits limits)
{
    internal const string Error = "error: ";

    private readonly RespReplyReader _reader = new(limits);
    private readonly List<string> _results = [];
    private bool _failed;
    private bool _isMidReply;

    internal static string InOnePiece(ReadOnlySpan<byte> input, RespReplyLimits limits)
    {
        var feed = new ReplyFeed(limits);
        feed.Feed(input);
        return feed.Finish();
    }

    internal static string SplitAt(ReadOnlySpan<byte> input, int split, RespReplyLimits limits)
    {
        var feed = new ReplyFeed(limits);
        feed.Feed(input[..split]);
        feed.Feed(input[split..]);
        return feed.Finish();
    }

    internal static string ByteByByte(ReadOnlySpan<byte> input, RespReplyLimits limits)
    {
        var feed = new ReplyFeed(limits);
        for (int index = 0; index < input.Length; index++)
            feed.Feed(input.Slice(index, 1));
        return feed.Finish();
    }

    internal static string AsSequence(ReadOnlySequence<byte> input, RespReplyLimits limits)
    {
        var feed = new ReplyFeed(limits);
        ReplyOutcome outcome;
        do
        {
            feed._isMidReply = !input.IsEmpty;
            outcome = feed._reader.Read(ref input, out RespValue? reply, out RespError? error);
            feed.Record(outcome, reply, error);
        } while (outcome == ReplyOutcome.Reply);
        return feed.Finish();
    }

    internal void Feed(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty && !_failed)
        {
            int before = piece.Length;
            ReplyOutcome outcome = _reader.Read(ref piece, out RespValue? reply, out RespError? error);
            _isMidReply = outcome == ReplyOutcome.NeedMore;
            if (_isMidReply)
                piece.Length.ShouldBe(0, "a reader that needs more input must have consumed all of it");
            if (outcome == ReplyOutcome.Reply)
                piece.Length.ShouldBeLessThan(before, "a reply consumes at least one byte");
            Record(outcome, reply, error);
        }
    }

    internal string Finish()
    {
        if (_isMidReply && !_failed)
            _results.Add("…");
        return string.Join(';', _results);
    }

    private void Record(ReplyOutcome outcome, RespValue? reply, RespError? error)
    {
        (reply is not null).ShouldBe(outcome == ReplyOutcome.Reply);
        (error is not null).ShouldBe(outcome == ReplyOutcome.Error);
        if (reply is not null)
            _results.Add(reply.ToString());
        if (error is null)
            return;
        _failed = true;
        _results.Add(Error + error.Message);
    }
}
