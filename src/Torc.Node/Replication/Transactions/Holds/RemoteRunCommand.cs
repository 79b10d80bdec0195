using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;
using Torc.Core.Rows.Trees;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The internal command <c>torc.try key hold-id monotonic-time wall-time command*</c>, which runs a transaction's
/// commands on a large row at its coordinator, so that the row need not be transferred. The transaction must hold (have
/// reserved) the key. The command uses the transaction's time and writes nothing. Each command argument is the body of
/// a <see cref="ForwardMessage"/>.
/// </summary>
/// <remarks>
/// For each command, the reply has its result, its keyspace events and the key's type afterward. Then it says whether
/// the key changed, and gives the new <see cref="TransactionValue"/>. Without commands, it has the entire value. A null
/// reply means that the hold has been lost.
/// A command that exceeds the memory for a paged value (one that is loaded from disk piece by piece) gets an error, and
/// so do all later commands. The request as a whole does not fail, because a script may not issue that command again
/// once it knows the earlier replies. The other <see cref="LimitErrors"/> get the prefix
/// <see cref="ErrorKinds.RemoteLimit"/>. If change feeds cover the key, the byte <see cref="RowFeedCapture.Options"/>
/// precedes the commands, and the reply also has each command's <see cref="CapturedChange"/>s.
/// </remarks>
internal static class RemoteRunCommand
{
    public const string Name = "torc.try";

    private const int TimeIndex = 3, FirstCommandIndex = 5, StringsPerCommand = 3;

    /// <summary>A fault repeats all earlier commands, so after this many it is cheaper to wait for the disk.</summary>
    private const int RepeatedCommandsMax = 1_024;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = -FirstCommandIndex,
        Kind = CommandKind.Lock,
        Flags = CommandFlags.Internal | CommandFlags.ReadOnly,
        Keys = KeyPositions.One,
        Summary = "Evaluates commands on a held key without changing it.",
    };

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    /// <summary>
    /// Appends the monotonic time and the wall time. If the time is uncertain, the second argument continues with the
    /// earliest and the latest time, separated by spaces.
    /// </summary>
    public static void AddTime(CommandBuffer arguments, Instant now, bool sendsDoubt)
    {
        NumberArgument.Add(arguments, (ulong)now.MonotonicMicros);
        if (now.EarliestMs == now.LatestMs || !sendsDoubt)
            NumberArgument.Add(arguments, (ulong)now.WallMs);
        else
            arguments.Add(Encoding.ASCII.GetBytes($"{now.WallMs} {now.EarliestMs} {now.LatestMs}"));
    }

    private static Instant TimeOf(CommandBuffer arguments)
    {
        long micros = (long)NumberArgument.At(arguments, TimeIndex);
        ReadOnlySpan<byte> times = arguments[TimeIndex + 1];
        int first = times.IndexOf((byte)' '), last = times.LastIndexOf((byte)' ');
        return first < 0
            ? new Instant(micros, (long)NumberArgument.At(arguments, TimeIndex + 1))
            : new Instant(
                micros, ArgumentText.Integer(times[..first]), ArgumentText.Integer(times[(first + 1)..last]),
                ArgumentText.Integer(times[(last + 1)..]));
    }

    /// <summary>
    /// Runs the commands and writes the reply. If they must be retried, for example because a page is not in memory,
    /// returns the page fault and writes no reply.
    /// </summary>
    public static PageFaultException? Answer(
        ShardForHolds shard, Request request, in RowView held, ByteWriter reply, in PageFaults faults)
    {
        if (held.Large is not LargeRow { Paged: { } paged })
        {
            int start = reply.Length;
            PageFaultException? yielded = Run(shard, request, held, reply, faults);
            reply.Truncate(yielded is null ? reply.Length : start);
            return yielded;
        }
        using PageFaults.Scope scope = faults.Enter(paged.Cache, reply);
        try
        {
            return Run(shard, request, held, reply, faults) is { } missed ? scope.Abandon(missed) : null;
        }
        catch (PageFaultException fault)
        {
            return scope.Abandon(fault);
        }
    }

    /// <summary>Returns the progress of the request's commands, from an earlier attempt if there was one.</summary>
    public static RequestSteps ResumeSteps(ShardForHolds shard, Request request)
    {
        RequestSteps steps =
            shard.Paging.Paused.Take(request, FirstCommandIndex) ?? new RequestSteps(shard.Options.Paging.StepBytes);
        steps.OnRowLocked();
        return steps;
    }

    /// <summary>Keeps long work even if it is finished, because the transaction may have to run again.</summary>
    public static void KeepSteps(ShardForHolds shard, Request request, RequestSteps steps, bool isFinished)
    {
        if (isFinished)
            steps.OnFinished();
        if (steps.IsLong)
            shard.Paging.Paused.Keep(request, FirstCommandIndex, steps);
    }

    /// <summary>Whether one of the request's commands reads the row in order to move it.</summary>
    public static bool AsksForManifest(ShardForHolds shard, Request request) => HasCommand(
        shard, request, static command => command is not null && InternalCommands.WholeBytesMaxOf(command) is not null);

    /// <summary>Whether the request needs more of a chunked row than its header and its manifest.</summary>
    public static bool NeedsContent(ShardForHolds shard, Request request, in RowView row)
    {
        int valueBytes = row.ValueLength;
        return row.Large is LargeRow { IsPaged: true } || request.Arguments.Count == FirstCommandIndex
            || HasCommand(shard, request, command => command is null
                || !(command.Spec.Has(CommandTraits.MetadataOnly) || InternalCommands.OverwritesKey(command)
                    || valueBytes > InternalCommands.WholeBytesMaxOf(command)));
    }

    /// <summary>The predicate gets null for an argument that is not a known command.</summary>
    private static bool HasCommand(ShardForHolds shard, Request request, Predicate<Request?> matches)
    {
        bool isFound = false;
        Request command = FreeList<Request>.Rent();
        for (int at = FirstCommandIndex; at < request.Arguments.Count && !isFound; at++)
        {
            isFound = matches(TryReadCommand(shard, request.Arguments[at], command) ? command : null);
            command.Reset();
        }
        FreeList<Request>.Return(command);
        return isFound;
    }

    /// <summary>The command's key differs from the held one if it is that of a <see cref="MovedValue"/>.</summary>
    private static bool TryReadCommand(ShardForHolds shard, ReadOnlySpan<byte> body, Request command)
    {
        ClusterMap map = shard.View.Map!;
        return ForwardMessage.TryReadKey(body, out _, out ReadOnlySpan<byte> key)
            && ForwardMessage.TryRead(
                new PeerMessage(PeerMessageKind.Forward, (ushort)map.PartitionOf(Slots.Of(key)), 0, body),
                shard.Commands, map, command);
    }

    private static PageFaultException? Run(
        ShardForHolds shard, Request request, in RowView held, ByteWriter reply, in PageFaults faults)
    {
        CommandBuffer arguments = request.Arguments;
        Instant now = TimeOf(arguments);
        if (arguments.Count == FirstCommandIndex && !FullValueLimit.Fits(held, reply))
            return null;
        RowFeedCapture? capture = arguments.Count > FirstCommandIndex && arguments[FirstCommandIndex] is [byte options]
            ? RowFeedCapture.FromOptions(options)
            : null;
        int extra = capture is null ? 0 : 1, first = FirstCommandIndex + extra;
        reply.ArrayHeader(((arguments.Count - first) * (StringsPerCommand + extra)) + 1 + TransactionValue.StringCount);
        if (arguments.Count == FirstCommandIndex)
        {
            reply.BulkInteger(0);
            new TransactionValue(held.Kind, held.Value, held.ExpiryMs).WriteReply(reply);
            return null;
        }
        TransactionRow row = TransactionRow.Rent(request.Keyspace, request.Keyspace, request.Key, request.Partition);
        row.Read(held, isLive: true, Version.None, absence: default);
        row.FeedCapture = capture;
        using var answer = new ByteWriter();
        Request command = FreeList<Request>.Rent();
        for (int at = first; at < arguments.Count && row.Fault is null or { Fault: PageFault.TooLarge }; at++)
        {
            answer.Clear();
            faults.Steps?.BeginCommand(at - first);
            PageFaults ownFaults = at - first > RepeatedCommandsMax ? faults.WithBlockingReads() : faults;
            KeyEventList events = default;
            if (TryReadCommand(shard, arguments[at], command))
                events = row.Run(command, now, shard.ForExecution, answer, ownFaults.AfterReplies(reply.Length));
            else
                answer.LimitError("ERR the key's coordinator does not support this command; upgrade that node"u8);
            string? limitError =
                row.Fault is { Fault: PageFault.TooLarge } ? PageFaults.TooLargeError(shard.Paging.Cache)
                : answer.LimitErrorFrom(0) is { IsEmpty: false } error ? ErrorKinds.RemoteLimit + error.Text()
                : null;
            if (limitError is not null)
            {
                answer.Clear();
                answer.Error(limitError);
            }
            reply.Bulk(answer.Written);
            if (shard.View.Map!.Level < ClusterLevel.Redis8)
                events = KeyEvents.ForOlderNodes(events);
            reply.BulkInteger((long)events.Numbers); // the event codes, packed into one number
            reply.BulkInteger((int)row.KindsAt(now.EarliestMs).Now);
            if (capture is not null)
                reply.Bulk(capture.TakePending(shard.RecordBytesMax));
            command.Reset();
        }
        FreeList<Request>.Return(command);
        row.EndDraft(); // turns the commands' edits into a patch, and restores the stored row
        reply.BulkInteger(row.IsToBeWritten ? 1 : 0);
        row.ValueAt(now.EarliestMs).WriteReply(reply);
        PageFaultException? fault = row.Fault is { Fault: PageFault.TooLarge } ? null : row.Fault;
        row.Return();
        return fault;
    }
}
