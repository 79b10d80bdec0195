using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Tests.Protocols.Resp;

/// <summary>
/// Feeds bytes to a command reader in chosen pieces, and records the results as text that tests can compare.
/// </summary>
internal sealed class CommandFeed(RespLimits limits) : IDisposable
{
    private readonly RespCommandReader _reader = new();
    private readonly CommandBuffer _command = new();

    /// <summary>
    /// The results so far: commands as <c>[a|b]</c>, and refused commands as <c>(reason)</c>. The text ends with the
    /// protocol error, if any, or with <c>…</c> if the input ended within a command.
    /// </summary>
    internal StringBuilder Transcript { get; } = new();

    internal bool Failed { get; private set; }

    internal RespErrorKind? FailureKind { get; private set; }

    internal static string InOnePiece(ReadOnlySpan<byte> input, RespLimits limits)
    {
        using var feed = new CommandFeed(limits);
        feed.Feed(input);
        return feed.Finish();
    }

    internal static string SplitAt(ReadOnlySpan<byte> input, int split, RespLimits limits)
    {
        using var feed = new CommandFeed(limits);
        feed.Feed(input[..split]);
        feed.Feed(input[split..]);
        return feed.Finish();
    }

    internal static string ByteByByte(ReadOnlySpan<byte> input, RespLimits limits)
    {
        using var feed = new CommandFeed(limits);
        for (int index = 0; index < input.Length; index++)
            feed.Feed(input.Slice(index, 1));
        return feed.Finish();
    }

    internal void Feed(ReadOnlySpan<byte> piece)
    {
        ParseOutcome outcome;
        do
        {
            int before = piece.Length;
            outcome = _reader.Read(ref piece, _command, limits, out RespError? error);
            if (outcome == ParseOutcome.NeedMore)
                piece.Length.ShouldBe(0, "a reader that needs more input must have consumed all of it");
            if (outcome == ParseOutcome.Command)
                piece.Length.ShouldBeLessThan(before, "a command consumes at least one byte");
            Record(outcome, error);
        } while (outcome is ParseOutcome.Command or ParseOutcome.Refused);
    }

    internal string Finish()
    {
        if (!Failed && !_reader.IsBetweenCommands)
            Transcript.Append('…');
        return Transcript.ToString();
    }

    public void Dispose() => _command.Dispose();

    private void Record(ParseOutcome outcome, RespError? error)
    {
        if (outcome == ParseOutcome.Command)
        {
            Transcript.Append('[');
            for (int index = 0; index < _command.Count; index++)
                Transcript.Append(index == 0 ? "" : "|").Append(Encoding.Latin1.GetString(_command[index]));
            Transcript.Append(']');
        }
        (error is not null).ShouldBe(outcome is ParseOutcome.Error or ParseOutcome.Refused);
        if (error is null || Failed)
            return;
        FailureKind = error.Kind;
        if (outcome == ParseOutcome.Refused)
        {
            Transcript.Append('(').Append(error.Message).Append(')');
            return;
        }
        Failed = true;
        Transcript.Append(error.Message);
    }
}
