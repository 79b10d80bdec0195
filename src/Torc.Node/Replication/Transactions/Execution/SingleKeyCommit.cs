using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Commits transactions that have used a single small key as a compare-and-set, which is an ordinary read-modify-write
/// (<see cref="OneRoundOperation"/>). One key needs neither locks nor a commit record (the row that decides the outcome
/// of a multi-key write batch), so the replicas log the row once, and this shard does not sync before it asks them.
/// </summary>
/// <remarks>
/// The command is <c>torc.swap key digest was-live value</c>. Its reply is null if the key no longer has the row that
/// the transactions read. A series is an ordered run of transactions, such as one connection's pipeline.
/// </remarks>
internal sealed class SingleKeyCommit(ShardForExecution shard, TransactionSeries series, Action<BatchResult> onEnded)
    : IReplyListener
{
    private const string Name = "torc.swap";
    private const int DigestAt = 2, WasLiveAt = 3, ValueAt = 4;

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = ValueAt + TransactionValue.StringCount,
        Kind = CommandKind.ReadModifyWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Traits = CommandTraits.MetadataOnly,
        Keys = KeyPositions.One,
        Summary = "Replaces a row that has not changed.",
        OnWrite = OnSwap,
    };

    public static bool Is(CommandSpec spec) => ReferenceEquals(spec.Name, Name);

    /// <summary>
    /// Whether a compare-and-set may replace the write batch. A batch is needed if WATCH has given the series priority
    /// on the key, because only a batch carries a priority. It is also needed to leave a tombstone for a key that the
    /// series created and deleted again. Across data centers a batch is preferred, because it is as fast, and a
    /// compare-and-set that the replicas refuse falls back to a coordinator that may be far away.
    /// </summary>
    public static bool MayCommit(ShardCore shard, TransactionSeries series, TransactionRow row) =>
        // Route is set if the series was sent to a shard that handles its contended keys. FeedCapture is set if the
        // write must also add a change feed entry.
        series is { Client: not null, Route: null, Priority.IsNone: true } && row is { IsChanged: true, IsSmall: true }
        && !(row.Version.IsNone && row.ValueAt(shard.Now.EarliestMs).Kind == RowKind.None)
        && shard.IsReplicaOf(row.Partition) && shard.View.Map!.Level >= ClusterLevel.SingleKeyCommits
        && !shard.View.IsMultiSite && row.FeedCapture is null;

    /// <summary>Starts the compare-and-set. Returns false if the row has to be committed in a batch.</summary>
    public bool TryBegin(TransactionRow row)
    {
        Request request = FreeList<Request>.Rent();
        request.BeginStepOf(series.Client!, shard.Commands, Name);
        request.Kind = CommandKind.ReadModifyWrite;
        request.Keyspace = row.StorageKeyspace;
        request.ReadLevel = request.WriteLevel = ConsistencyLevel.Quorum;
        request.Session = series.Client!.Session;
        request.IsCoalesced = true; // sends the reply only to the listener, and not to the session
        request.ReplyListener = this;
        request.Arguments.Add(row.Key);
        NumberArgument.Add(request.Arguments, row.Base!.Value.Digest);
        NumberArgument.Add(request.Arguments, row.Version.IsNone ? 0UL : 1);
        row.ValueAt(shard.Now.EarliestMs).AddTo(request.Arguments);
        request.RouteByKey(1, shard.View.Map!);
        request.Coordinator = shard.View.Self;
        if (shard.OneRound.TryStart(request))
            return true;
        request.Reset();
        FreeList<Request>.Return(request);
        return false;
    }

    /// <summary>
    /// Reports the outcome. Any error except TIMEOUT means that nothing was written, so it counts as a conflict. The
    /// retry then uses a batch, which reports the proper error if the problem persists.
    /// </summary>
    public void OnReply(Request request, ReadOnlySpan<byte> reply, bool isReady)
    {
        BatchResult result = reply.StartsWith("+"u8) ? BatchResult.Committed
            : reply.StartsWith("-TIMEOUT"u8) ? BatchResult.Unknown
            : new BatchResult(BatchOutcome.Conflict, []);
        series.AwaitsLog |= !isReady; // isReady: the reply may be sent without waiting for the local log
        shard.Commits.Report(onEnded, result);
    }

    private static void OnSwap(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        bool wasLive = NumberArgument.At(arguments, WasLiveAt) != 0;
        if (context.Row.Digest != NumberArgument.At(arguments, DigestAt) || context.IsLive != wasLive)
        {
            context.Reply.Null(context.Request.Protocol);
            return;
        }
        TransactionValue.Read(arguments[ValueAt], arguments[ValueAt + 1]).WriteTo(ref context);
        context.Reply.Ok();
    }
}
