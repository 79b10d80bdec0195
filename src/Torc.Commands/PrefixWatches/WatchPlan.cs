// Runs one TORC.WATCH call. It polls immediately, and then periodically until the keys differ from the client's
// revision.
//
// Polling is used instead of push notifications because it compares states, so a lost message, a failed node or a moved
// partition cannot make a watcher miss a value. A node's watchers of the same prefix share their polls, so a thousand
// watchers cost as many polls as one.

using Torc.Commands.PrefixIndexes;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.PrefixWatches;

internal sealed class WatchPlan : CommandPlan, IUnblockable
{
    private const int PauseMs = 50, PollTimeoutMs = 10_000;

    /// <summary>The maximum age at which another watcher's poll is reused.</summary>
    private const long SharedPollAgeMicrosMax = 50_000;

    private const long KeepAliveIntervalMicros = 5_000_000;

    private readonly ByteWriter _changes = new();
    private PlanContext _context = null!;
    private WatchCommand _command = null!;
    private Revision _revision = null!;
    private ScatterGatherQuery? _gather;
    private WatchSnapshot _poll = null!;
    private WatchOutcome _outcome;
    private bool _returnsAllKeys, _hasChanges;
    private int _count, _pauseRequest = -1;
    private long _endMicros;

    public override bool CancelsOnDisconnect => true;

    private Session Session => _context.Session;

    private long NowMicros => Session.Now.MonotonicMicros;

    private ulong WatchId => StableHash.Hash64(_command.Prefix, (ulong)_context.Databases.StorageIdOf(_context.Call.Keyspace) << 8 | (byte)_context.Call.ReadLevel);

    public override void Start(PlanContext context)
    {
        _context = context;
        if (WatchCommand.Parse(context.Arguments, Session.Node.PartitionCount, out string error) is not { } command)
        {
            Fail(error);
            return;
        }
        (_command, _returnsAllKeys, _endMicros) = (command, command.From is null, NowMicros + (command.WaitMs * Instant.MicrosPerMs) ?? long.MaxValue);
        _revision = command.From ?? new Revision(Session.Node.PartitionCount);
        Poll(StableHash.Hash64(_revision.Encode()));
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (part == _pauseRequest && ReplyReader.IsError(reply))
        {
            Fail(ReplyReader.ErrorText(reply).Text());
        }
        else if (part == _pauseRequest)
        {
            OnPaused();
        }
        else if (_gather is not null)
        {
            _gather.OnReply(part, reply);
            FinishPollIfDone();
        }
    }

    public override void OnClosed(PlanContext context) => _gather?.Cancel();

    public void Unblock(bool withError)
    {
        _endMicros = 0;
        if (!withError)
            return;
        _gather?.Cancel();
        Fail("UNBLOCKED client unblocked via CLIENT UNBLOCK");
    }

    private void OnPaused()
    {
        _context.RefreshDatabaseMapping();
        if (Session.Node.WatchSnapshots.Find(WatchId) is { } last && last.State == _poll.State && NowMicros - last.Micros < SharedPollAgeMicrosMax)
            PauseOrAnswer();
        else
            Poll(_poll.State);
    }

    /// <param name="state">
    /// The hash of this watcher's revision. Other watchers with that revision treat the poll as done while it is
    /// running.
    /// </param>
    private void Poll(ulong state)
    {
        Session.Login.Refresh();
        if (Session.Login.Reauthorize(_context.Call, isAtExec: false) is { } denied)
            Fail(denied);
        else if (!Session.Login.TryAuthorizePrefix(_context.Call, _command.Prefix, KeyRights.Read, _context.Reply))
            _context.Finish();
        if (_context.Finished)
            return;
        WatchSnapshot? last = Session.Node.WatchSnapshots.Find(WatchId);
        bool needsKeepAlive = last is null || NowMicros - last.KeepAliveMicros > KeepAliveIntervalMicros;
        _poll = new WatchSnapshot(WatchId, state, NowMicros, needsKeepAlive ? NowMicros : last!.KeepAliveMicros);
        if (last is null || last.State == state)
            Session.Node.WatchSnapshots.Store(_poll);
        if (needsKeepAlive)
            SendKeepAlives();
        WatchOptions options = (_returnsAllKeys ? WatchOptions.FromScratch : 0) | (_context.Call.Protocol == RespProtocol.Resp3 ? WatchOptions.InResp3 : 0);
        _gather = new ScatterGatherQuery(_context, new GatherOptions(PollTimeoutMs)
        {
            Argument = (ulong)options,
            TimeoutHint = "the first watch of a prefix scans all keys and reads the values; its progress is kept, "
                + "so try again. If it keeps timing out, watch a longer prefix, or put fewer keys under one hash tag"
        }, MergePartial);
        _gather.Start();
        FinishPollIfDone();
    }

    /// <summary>
    /// Asks every shard to maintain a prefix index and its history, even on replicas that the consistency level does
    /// not read, because they may have to answer when others fail. The replies are ignored.
    /// </summary>
    private void SendKeepAlives()
    {
        ClusterView view = Session.View;
        HashSet<(ushort Node, int Shard)> asked = [];
        foreach (ushort partition in Session.Node.AllPartitions)
        {
            foreach (ushort node in view.Map!.ReplicasOf(partition))
            {
                if (view.IsUp(node) && asked.Add((node, partition % (Session.Node.TaskLayouts.ShardCountOf(node) ?? Session.Node.Shards.Count))))
                    TaskCommand.Issue(_context, new TaskRequest(TaskPurpose.MerkleRoots, node, [partition])
                    {
                        Id = Session.NextUniqueId(),
                        KnownEpoch = view.Map.Epoch,
                        MsLeft = PollTimeoutMs
                    });
            }
        }
    }

    private void MergePartial(ReadOnlySpan<ushort> partitions, ReadOnlyMemory<byte> partial)
    {
        var from = new ByteReader(partial.Span);
        _outcome = (WatchOutcome)Math.Max((byte)_outcome, from.ReadByte());
        while (from.Remaining > 0)
        {
            (_revision[from.ReadUInt16()], _hasChanges) = (from.ReadUInt64(), true);
            _count += (int)from.ReadUInt32();
            _changes.Write(from.ReadBlob());
        }
    }

    private void FinishPollIfDone()
    {
        if (_gather is not { IsFinished: true } gather)
            return;
        _gather = null;
        if (gather.Error is { } error)
        {
            Fail(error);
        }
        else if (_outcome == WatchOutcome.HistoryLost)
        {
            (_revision, _returnsAllKeys, _outcome, _count) = (new Revision(Session.Node.PartitionCount), true, WatchOutcome.Complete, 0);
            _changes.Clear();
            Poll(_poll.State);
        }
        else
        {
            if (_outcome == WatchOutcome.Complete && !(Session.Node.WatchSnapshots.Find(WatchId)?.Micros > _poll.Micros))
                Session.Node.WatchSnapshots.Store(_hasChanges || _returnsAllKeys ? _poll with { State = StableHash.Hash64(_revision.Encode()) } : _poll);
            PauseOrAnswer();
        }
    }

    private void PauseOrAnswer()
    {
        if (!_hasChanges && !_returnsAllKeys && NowMicros < _endMicros)
        {
            Request pause = _context.NewRequest(InternalCommands.AwaitTick);
            NumberArgument.Add(pause.Arguments, PauseMs);
            _pauseRequest = _context.IssueToPartition(pause, 0);
            return;
        }
        (ByteWriter reply, RespProtocol protocol) = (_context.Reply, _context.Call.Protocol);
        reply.MapHeader(4, protocol);
        reply.Bulk("revision"u8);
        reply.Bulk(_revision.Encode());
        reply.Bulk("reset"u8);
        reply.Integer(_returnsAllKeys ? 1 : 0);
        reply.Bulk("more"u8);
        reply.Integer(_outcome == WatchOutcome.More ? 1 : 0);
        reply.Bulk("changes"u8);
        reply.ArrayHeader(_count);
        reply.Write(_changes.Written);
        _changes.Dispose();
        _context.Finish();
    }

    private void Fail(string error)
    {
        _context.Reply.Error(error);
        _context.Finish();
    }
}
