using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>
/// Runs a batch of commands on a hot key, such as LPUSH or XADD, as optimistic transactions that commit together. The
/// replicas then receive one patch (a diff of the row) for all of them, and the row need not record an ID per command
/// to detect retries. Commands that cannot be committed this way are routed individually.
/// </summary>
internal sealed class CommandSeries : TransactionSeries
{
    private readonly CoalescedKey _key;
    private readonly Request[] _requests;
    private readonly (int End, KeyEventList Events, bool RemovesExpired)[] _results;
    private readonly ByteWriter _replies = new();
    private readonly int _clients;

    public CommandSeries(CoalescedKey key, Request[] requests)
    {
        _key = key;
        _requests = requests;
        _results = new (int, KeyEventList, bool)[requests.Length];
        Count = requests.Length;
        _clients = Enumerable.Range(0, Count).Count(index => !HasSameSessionAsPrevious(index));
        // A contended key has a route to its home, the shard that runs all transactions on it.
        Route = key.Shard.Routes.Find(key.Id);
        HomePartition = Route?.Partition ?? requests[0].Partition;
    }

    // The number of connections that wait for this series if transactions compete for its key, and otherwise 0.
    public override int ClientsOnBusyKeys => Route is { IsBusy: true } ? _clients : 0;

    public static bool MayRun(ShardCore shard, Request request) =>
        request is { Kind: CommandKind.ReadModifyWrite, WriteLevel: ConsistencyLevel.Quorum, RequestId.IsNone: true }
        && request.Keyspace < KeyspaceSettings.UserKeyspacesMax && !request.Spec.Has(CommandFlags.UpdatesRange)
        // Memcached's commands derive CAS values from the final version.
        && !request.Spec.Has(CommandFlags.NoMulti)
        // This internal command brings a quorum up to date by writing the whole row again, which a patch cannot do.
        && !ReferenceEquals(request.Spec.Name, HoldCommands.Rewrite)
        && shard.View.Map is { Level: >= ClusterLevel.AtomicCommits, ReplicasPerPartition: > 1 }
        && (shard.IsInSync(request.Partition) || shard.View.Map.Level >= ClusterLevel.TransactionHomes)
        && request.Session?.Broker.ReadTracker is null; // CLIENT TRACKING NOLOOP needs to know the client of each write.

    public override void DeclareKeys(int index, Workspace workspace)
    {
        if (index == CommittedCount)
            workspace.Declare(_requests[index].Keyspace, _requests[index].Key);
    }

    public override bool TryRun(int index, Workspace workspace)
    {
        Request request = _requests[index];
        _replies.Truncate(StartOf(index));
        if (_replies.Length > _key.Registry.SharedBytesMax || _key.Shard.DivertedWrites.IsCoveredByFeed(request))
            return false;
        TransactionRow row = workspace.Find(request.Keyspace, request.Key);
        KeyEventList events = workspace.Run(row, request, _replies);
        _results[index] = (_replies.Length, events, row.ShouldReportExpiryOnce());
        return true;
    }

    // Encodes a command so that a home on another node can run it. Returns false if it has to run here.
    public override bool TryWriteCall(int index, CallTraits traits, bool withScripts, ByteWriter to)
    {
        Request request = _requests[index];
        byte database = _key.Shard.View.Map!.StorageIds.DatabaseOf(request.Keyspace);
        traits &= HasSameSessionAsPrevious(index) ? traits : ~CallTraits.SameConnection;
        // A portable call is a transaction's wire format. This one carries no ACL user or rules.
        PortableCall.WriteHeader(to, traits, user: default, rules: 0, commands: 1);
        PortableCall.WriteCommand(to, database, request.Protocol, request.Arguments);
        return !request.Spec.Has(CommandFlags.Internal);
    }

    public override void TakeResult(int index, CallResult result)
    {
        _replies.Truncate(StartOf(index));
        _replies.Write(result.Reply);
        _results[index] = (_replies.Length, default, false);
    }

    /// <summary>
    /// Answers the committed commands, fails the next <paramref name="unknown"/> commands, whose outcome is unknown,
    /// and routes the rest as usual.
    /// </summary>
    public override void OnEnded(int unknown)
    {
        ShardForHotKeys shard = _key.Shard;
        for (int index = 0; index < CommittedCount; index++)
        {
            Request request = _requests[index];
            if (_results[index].RemovesExpired)
                shard.Notify(request, KeyEvents.OfEviction(true));
            shard.Notify(request, _results[index].Events);
            ReadOnlySpan<byte> reply = _replies.Written[StartOf(index).._results[index].End];
            // isReady sends the reply without waiting for the local log. That is safe if commits wait for fsync
            // (WaitsForSync), because this commit is then already durable.
            shard.Replies.Send(request, reply, refused: false, isReady: shard.WaitsForSync);
        }
        _replies.Dispose();
        foreach (Request request in _requests.AsSpan(CommittedCount, unknown))
            shard.Replies.Error(request, BatchResult.Unknown.Error!, refused: false);
        foreach (Request request in _requests.AsSpan(CommittedCount + unknown))
            shard.Route(request);
    }

    private bool HasSameSessionAsPrevious(int index) => index > 0 && _requests[index].Session == _requests[index - 1].Session;

    private int StartOf(int index) => index == 0 ? 0 : _results[index - 1].End;
}
