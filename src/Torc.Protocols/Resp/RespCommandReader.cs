using System.Diagnostics;
using System.Runtime.CompilerServices;
using Torc.Base;

namespace Torc.Protocols.Resp;

/// <summary>
/// Reads the commands of one connection: multibulk and inline, as Redis 7.2 does.
/// <code>
/// *3 CR LF  $3 CR LF SET CR LF  $1 CR LF k CR LF  $5 CR LF hello CR LF        multibulk
/// SET k "hello\n" CR LF                                                       inline; LF alone will do
/// </code>
/// The input may arrive in arbitrary pieces, and the outcome does not depend on where it is split. No input is parsed
/// again when more arrives: the progress is kept in this object and in the caller's <see cref="CommandBuffer"/>, which
/// must be the same until the command is complete. So parsing takes linear time, and memory in proportion to the bytes
/// received, whatever lengths the client announces. A command that exceeds a limit is skipped and then refused, and
/// parsing continues with the next command. After a protocol error, every further call returns that error.
/// </summary>
public sealed class RespCommandReader
{
    private enum Stage
    {
        Start,
        Inline,
        ArgumentCount,
        BulkMark,
        BulkLength,
        BulkBytes,
        BulkCarriageReturn,
        BulkLineFeed,
    }

    private enum Progress
    {
        Continue,
        NeedMore,
        Command,
        Refused,
        Failed,
    }

    /// <summary>The length of <c>$0 CR LF CR LF</c>.</summary>
    private const int ShortestBulkBytes = 6;

    /// <summary>The length of <c>*1 CR LF</c>.</summary>
    private const int ShortestCountBytes = 4;

    /// <summary>
    /// The most digits of a length that the fast path reads. It is below <see cref="ShortestBulkBytes"/>, so one check
    /// of the input's length covers them.
    /// </summary>
    private const int ShortLengthDigitsMax = 4;

    private const int ShortCountMax = 9;

    private const int LineEndBytes = 2;

    private Stage _stage;
    private NumberLine _number;
    private int _argumentsLeft;
    private int _bytesLeft;
    private RespError? _refusal;
    private RespError? _failure;

    /// <summary>True between commands: nothing of a next command has been read.</summary>
    public bool IsBetweenCommands => _stage == Stage.Start && _failure is null;

    /// <summary>The error with which the current command will be refused when it ends, or null.</summary>
    public RespError? Refusal => _refusal;

    /// <summary>The announced bytes of the current argument that have not arrived yet, if they will be kept.</summary>
    public int BytesToCome => _stage == Stage.BulkBytes && _refusal is null ? _bytesLeft : 0;

    /// <summary>Discards any partial command and any error, so that the reader can serve another connection.</summary>
    public void Reset()
    {
        _stage = Stage.Start;
        _refusal = null;
        _failure = null;
    }

    /// <summary>
    /// Consumes <paramref name="input"/> until a complete command is in <paramref name="into"/>, the input runs out, or
    /// an error occurs. The first byte of a command clears the buffer. Empty commands are skipped.
    /// </summary>
    public ParseOutcome Read(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits, out RespError? error)
    {
        if (!IsBetweenCommands || !TryReadShortCommand(ref input, into, limits))
            return ReadInStages(ref input, into, limits, out error);
        error = null;
        return ParseOutcome.Command;
    }

    /// <summary>
    /// The fast path for the common case: a command of a few short arguments that has arrived completely. For any other
    /// input, including errors, it consumes nothing and leaves the work to the state machine.
    /// </summary>
    private static bool TryReadShortCommand(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits)
    {
        ReadOnlySpan<byte> bytes = input;
        int count = ShortCountOf(bytes, limits);
        if (count == 0)
            return false;
        Span<ArgumentRange> ranges = stackalloc ArgumentRange[ShortCountMax];
        ranges = ranges[..count];
        int next = ShortestCountBytes, total = 0;
        foreach (ref ArgumentRange range in ranges)
        {
            if (!TryFindShortBulk(bytes, next, out range))
                return false;
            next = range.Start + range.Length + LineEndBytes;
            total += range.Length;
        }
        if (total > limits.BulkBytesMax || total + count * CommandBuffer.ArgumentOverheadBytes > limits.CommandBytesMax
            || HttpRequest.IsCrossProtocolAttack(bytes.Slice(ranges[0].Start, ranges[0].Length)))
            return false;
        into.Fill(bytes, ranges, total);
        input = bytes[next..];
        return true;
    }

    private ParseOutcome ReadInStages(
        ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits, out RespError? error)
    {
        while (_failure is null)
        {
            switch (Step(ref input, into, limits))
            {
                case Progress.Continue:
                    break;
                case Progress.NeedMore:
                    error = null;
                    return ParseOutcome.NeedMore;
                case Progress.Command:
                    error = null;
                    return ParseOutcome.Command;
                case Progress.Refused:
                    error = _refusal;
                    _refusal = null;
                    return ParseOutcome.Refused;
                case Progress.Failed:
                    into.Clear();
                    break;
            }
        }
        error = _failure;
        return ParseOutcome.Error;
    }

    private Progress Step(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits) => _stage switch
    {
        _ when input.IsEmpty => Progress.NeedMore,
        Stage.Start => Start(ref input, into, limits),
        Stage.Inline => ReadInline(ref input, into, limits),
        Stage.ArgumentCount => ReadArgumentCount(ref input, limits),
        Stage.BulkMark => ReadArguments(ref input, into, limits),
        Stage.BulkLength => ReadBulkLength(ref input, into, limits),
        Stage.BulkBytes => ReadBulkBytes(ref input, into),
        Stage.BulkCarriageReturn => ReadBulkCarriageReturn(ref input),
        Stage.BulkLineFeed => ReadBulkLineFeed(ref input, into),
        _ => throw new UnreachableException(),
    };

    private Progress Start(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits)
    {
        into.Clear();
        if (input[0] != '*')
            return GoTo(Stage.Inline);
        input = input[1..];
        _number = default;
        return GoTo(Stage.ArgumentCount);
    }

    /// <summary>The number of arguments if the input begins with a count of one digit, and otherwise 0.</summary>
    private static int ShortCountOf(ReadOnlySpan<byte> input, RespLimits limits)
    {
        if (input is not [(byte)'*', >= (byte)'1' and <= (byte)'9', (byte)'\r', (byte)'\n', ..])
            return 0;
        int count = input[1] - '0';
        return count <= limits.ArgumentsMax ? count : 0;
    }

    private Progress ReadInline(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits)
    {
        int lineFeed = input.IndexOf((byte)'\n');
        ReadOnlySpan<byte> part = lineFeed < 0 ? input : input[..lineFeed];
        // One byte over the limit may still be the CR of the line end, which does not count.
        int room = limits.InlineBytesMax + 1 - into.ArgumentBytes;
        if (part.Length > room)
            return Fail(RespErrors.TooBigInline);
        into.AppendPart(part, 0);
        input = input[(lineFeed < 0 ? part.Length : part.Length + 1)..];
        Span<byte> line = into.PendingBytes();
        bool endsInCarriageReturn = line.Length > 0 && line[^1] == '\r';
        if (line.Length - (endsInCarriageReturn ? 1 : 0) > limits.InlineBytesMax)
            return Fail(RespErrors.TooBigInline);
        if (lineFeed < 0)
            return Progress.NeedMore;
        if (!InlineArguments.TrySplit(into, limits.AllowsTextAfterQuote))
            return Fail(RespErrors.UnbalancedQuotes);
        if (into.Count == 0)
            return GoTo(Stage.Start);
        return HttpRequest.IsRequestLine(into) ? Fail(RespErrors.CrossProtocol) : Complete(into);
    }

    private Progress ReadArgumentCount(ref ReadOnlySpan<byte> input, RespLimits limits)
    {
        switch (_number.Read(ref input, limits.InlineBytesMax))
        {
            case NumberLine.Outcome.NeedMore:
                return Progress.NeedMore;
            case NumberLine.Outcome.TooLong:
                return Fail(RespErrors.TooBigMultibulkCount);
            case NumberLine.Outcome.BadLineEnd when _number.TryGet(out _):
                return Fail(RespErrors.InvalidLineEnd);
        }
        if (!_number.TryGet(out long count) || count > RespLimits.ArgumentsHardMax)
            return Fail(RespErrors.InvalidMultibulkLength);
        if (count > limits.ArgumentsMax)
            _refusal = RespErrors.TooManyArguments(count, limits);
        if (count <= 0)
            return GoTo(Stage.Start);
        _argumentsLeft = (int)count;
        return GoTo(Stage.BulkMark);
    }

    /// <summary>
    /// Reads the arguments that are short and have arrived completely, as nearly all have, without stepping through the
    /// state machine. Any other input, including errors, is left to the state machine.
    /// </summary>
    private Progress ReadArguments(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits)
    {
        while (_refusal is null && TryFindShortBulk(input, 0, out ArgumentRange argument)
            && argument.Length <= limits.BulkBytesMax && FitsCommand(argument.Length, into, limits))
        {
            into.Add(input.Slice(argument.Start, argument.Length));
            input = input[(argument.Start + argument.Length + LineEndBytes)..];
            if (--_argumentsLeft == 0)
                return Complete(into);
        }
        return input.IsEmpty ? Progress.NeedMore : ReadBulkMark(ref input);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryFindShortBulk(ReadOnlySpan<byte> input, int from, out ArgumentRange bulk)
    {
        bulk = default;
        input = input[from..];
        if (input.Length < ShortestBulkBytes || input[0] != '$')
            return false;
        uint length = (uint)(input[1] - '0');
        if (length > 9)
            return false;
        int index = 2;
        for (uint digit; index <= ShortLengthDigitsMax && (digit = (uint)(input[index] - '0')) <= 9; index++)
        {
            if (length == 0)
                return false;
            length = length * 10 + digit;
        }
        int start = index + LineEndBytes;
        int end = start + (int)length;
        if (input.Length < end + LineEndBytes || !IsLineEnd(input, index) || !IsLineEnd(input, end))
            return false;
        bulk = new ArgumentRange(from + start, (int)length);
        return true;
    }

    private static bool IsLineEnd(ReadOnlySpan<byte> input, int at) => input[at] == '\r' && input[at + 1] == '\n';

    private Progress ReadBulkMark(ref ReadOnlySpan<byte> input)
    {
        if (input[0] != '$')
            return Fail(RespErrors.ExpectedBulk(input[0]));
        input = input[1..];
        _number = default;
        return GoTo(Stage.BulkLength);
    }

    private Progress ReadBulkLength(ref ReadOnlySpan<byte> input, CommandBuffer into, RespLimits limits)
    {
        switch (_number.Read(ref input, limits.InlineBytesMax))
        {
            case NumberLine.Outcome.NeedMore:
                return Progress.NeedMore;
            case NumberLine.Outcome.TooLong:
                return Fail(RespErrors.TooBigBulkCount);
            case NumberLine.Outcome.BadLineEnd when _number.TryGet(out _):
                return Fail(RespErrors.InvalidLineEnd);
        }
        if (!_number.TryGet(out long length) || length is < 0 or > RespLimits.BulkBytesHardMax)
            return Fail(RespErrors.InvalidBulkLength);
        if (length > limits.BulkBytesMax)
            Refuse(RespErrors.BulkTooLong(length, limits), into);
        else if (!FitsCommand(length, into, limits))
            Refuse(RespErrors.CommandTooLong(limits), into);
        _bytesLeft = (int)length;
        return GoTo(_bytesLeft == 0 ? Stage.BulkCarriageReturn : Stage.BulkBytes);
    }

    private static bool FitsCommand(long length, CommandBuffer into, RespLimits limits) =>
        into.BytesWithOverhead + length + CommandBuffer.ArgumentOverheadBytes <= limits.CommandBytesMax;

    private Progress ReadBulkBytes(ref ReadOnlySpan<byte> input, CommandBuffer into)
    {
        int length = Math.Min(input.Length, _bytesLeft);
        _bytesLeft -= length;
        if (_refusal is null)
            into.AppendBulkPart(input[..length], _bytesLeft);
        input = input[length..];
        return _bytesLeft > 0 ? Progress.NeedMore : GoTo(Stage.BulkCarriageReturn);
    }

    private Progress ReadBulkCarriageReturn(ref ReadOnlySpan<byte> input)
    {
        if (input[0] != '\r')
            return Fail(RespErrors.InvalidLineEnd);
        input = input[1..];
        return GoTo(Stage.BulkLineFeed);
    }

    private Progress ReadBulkLineFeed(ref ReadOnlySpan<byte> input, CommandBuffer into)
    {
        if (input[0] != '\n')
            return Fail(RespErrors.InvalidLineEnd);
        input = input[1..];
        if (_refusal is null)
            into.EndArgument();
        _argumentsLeft--;
        return _argumentsLeft > 0 ? GoTo(Stage.BulkMark) : Complete(into);
    }

    private Progress Complete(CommandBuffer command)
    {
        _stage = Stage.Start;
        if (_refusal is not null)
            return Progress.Refused;
        Check.That(command.Count > 0);
        return HttpRequest.IsCrossProtocolAttack(command[0]) ? Fail(RespErrors.CrossProtocol) : Progress.Command;
    }

    private Progress GoTo(Stage stage)
    {
        _stage = stage;
        return Progress.Continue;
    }

    /// <summary>
    /// Marks the command as refused, so that the rest of it is discarded. The first error is the one reported.
    /// </summary>
    private void Refuse(RespError error, CommandBuffer into)
    {
        _refusal ??= error;
        into.Clear();
    }

    private Progress Fail(RespError error)
    {
        _failure = error;
        return Progress.Failed;
    }
}
