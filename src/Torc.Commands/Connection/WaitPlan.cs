// Runs WAIT and WAITAOF. docs/internals/wait.md explains the design.
//
// The consistency level of a connection's writes often guarantees enough copies, and the plan then replies at once.
// Otherwise it asks the replicas of each range of rows that the connection has written (RangeConfirmation), and repeats
// the checks that fail until enough replicas have confirmed every range or the time is up.

using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <param name="needsSync">True for WAITAOF.</param>
internal sealed class WaitPlan(bool needsSync) : CommandPlan, IUnblockable
{
    /// <summary>
    /// No further range is begun while this many checks of the current retry interval are in flight. Older checks do
    /// not count, so that a replica that does not answer cannot keep the others from being asked.
    /// </summary>
    private const int ChecksOutstandingMax = 128;

    private const int RetryIntervalMs = 100;

    private readonly List<RangeConfirmation> _ranges = [];
    private readonly Queue<RangeConfirmation> _toAdvance = new();
    private readonly Dictionary<int, (RangeConfirmation Range, SentCheck Check)> _checks = []; // by part
    private PlanContext _context = null!;
    private WrittenKeys[] _writes = []; // the connection's records that are not empty
    private long _wantedCopies, _timeoutMs, _startedMicros;
    private int _unconfirmed; // the ranges that have too few copies
    private int _firstRecentPart, _recentChecks; // the checks in flight that were sent in this retry interval
    private bool _hasLog, _syncsAlways;

    public override bool CancelsOnDisconnect => true;

    private ClusterView View => _context.Session.View;

    /// <summary>The copies to look for. If the client wants more than can exist, it waits for its timeout.</summary>
    private int TargetCopies => (int)Math.Min(_wantedCopies, View.Map!.ReplicasPerPartition);

    private long ElapsedMs => (_context.Session.Now.MonotonicMicros - _startedMicros) / Instant.MicrosPerMs;

    public override void Start(PlanContext context)
    {
        _context = context;
        Session session = context.Session;
        StorageDescription storage = session.Host.Storage;
        _hasLog = storage.Mode != "memory";
        _syncsAlways = _hasLog && storage.Durability == "always";
        bool wantsLocal = needsSync && context.Arguments[1].Is("1"u8);
        if (wantsLocal && !_hasLog)
        {
            context.Reply.Error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."u8);
            context.Finish();
            return;
        }
        long replicas = Math.Min(ArgumentText.Integer(context.Arguments[needsSync ? 2 : 1]), int.MaxValue);
        _wantedCopies = replicas > 0 ? replicas + 1 : wantsLocal ? 1 : 0;
        _timeoutMs = ArgumentText.Integer(context.Arguments[needsSync ? 3 : 2]);
        _startedMicros = session.Now.MonotonicMicros;
        _writes = Array.FindAll([session.EarlierWrites, session.RecentWrites], static writes => !writes.IsEmpty);
        // As in Redis, the command does not block inside a transaction or script.
        if (context.IsNested || View.Map!.Level < ClusterLevel.ReplicaChecks)
            Reply();
        else if (CountCopies() >= _wantedCopies)
            End();
        else
            BeginChecks();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (!_checks.Remove(part, out (RangeConfirmation Range, SentCheck Check) sent))
        {
            OnTimer(reply);
            return;
        }
        _recentChecks -= part >= _firstRecentPart ? 1 : 0;
        bool wasConfirmed = sent.Range.Copies >= TargetCopies;
        sent.Range.OnReply(sent.Check, reply, View);
        if (sent.Range.Copies < TargetCopies)
            _toAdvance.Enqueue(sent.Range);
        else if (!wasConfirmed)
            _unconfirmed--;
        if (_unconfirmed == 0 && CountCopies() >= _wantedCopies)
            End();
        else
            SendChecks();
    }

    public void Unblock(bool withError)
    {
        if (!withError)
        {
            End();
            return;
        }
        _context.Reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK"u8);
        _context.Finish();
    }

    private void BeginChecks()
    {
        foreach (WrittenKeys writes in _writes.Where(writes => KnownCopiesOf(writes) < TargetCopies))
        {
            foreach (RowRange range in writes.Ranges(View.Map!.PartitionCount))
                _ranges.Add(new RangeConfirmation(range, writes, needsSync));
        }
        Retry();
    }

    private void OnTimer(ReadOnlySpan<byte> reply)
    {
        _ranges.ForEach(range => range.Recount(View));
        if (ReplyReader.IsError(reply))
        {
            _context.Reply.Write(reply);
            _context.Finish();
        }
        else if ((_timeoutMs > 0 && ElapsedMs >= _timeoutMs) || CountCopies() >= _wantedCopies)
        {
            End();
        }
        else
        {
            Retry();
        }
    }

    private void Retry()
    {
        _toAdvance.Clear();
        foreach (RangeConfirmation range in _ranges.Where(range => range.Copies < TargetCopies))
        {
            range.ForgetFailures();
            _toAdvance.Enqueue(range);
        }
        _unconfirmed = _toAdvance.Count;
        _firstRecentPart = _context.IssuedCount;
        _recentChecks = 0;
        SendChecks();
        Request timer = _context.NewRequest(InternalCommands.AwaitTick);
        long leftMs = _timeoutMs == 0 ? RetryIntervalMs : _timeoutMs - ElapsedMs;
        NumberArgument.Add(timer.Arguments, (ulong)Math.Min(leftMs, RetryIntervalMs));
        _context.IssueToPartition(timer, 0);
    }

    private void SendChecks()
    {
        while (_recentChecks < ChecksOutstandingMax && _toAdvance.TryDequeue(out RangeConfirmation? range))
        {
            while (range.Copies < TargetCopies && range.TakeNextCheck(View) is { } sent)
            {
                _checks.Add(sent.Check.Issue(_context, sent.Node), (range, sent));
                _recentChecks++;
            }
        }
    }

    private int KnownCopiesOf(WrittenKeys writes) => needsSync && !_syncsAlways ? writes.SyncedCopies : writes.Copies;

    /// <summary>The copies that the checks have found of every range of a record, or 0 if it was not checked.</summary>
    private int FoundCopiesOf(WrittenKeys writes) =>
        _ranges.Where(range => range.Writes == writes).Min(static range => (int?)range.Copies) ?? 0;

    private int CountCopies()
    {
        if (_writes.Length > 0)
            return _writes.Min(writes => Math.Max(KnownCopiesOf(writes), FoundCopiesOf(writes)));
        // Every replica that is up has all of no writes.
        ClusterMap map = View.Map!;
        return needsSync && !_hasLog ? 0 : Math.Min(map.ReplicasPerPartition, map.Nodes.Count(n => View.IsUp(n.Id)));
    }

    /// <summary>Replies, and remembers the result, so that the next WAIT need not check the confirmed writes.</summary>
    private void End()
    {
        Reply();
        WrittenKeys earlier = _context.Session.EarlierWrites, recent = _context.Session.RecentWrites;
        if (_ranges.Count == 0)
            recent.MoveTo(earlier);
        else
            SortCheckedRanges(earlier, recent);
        if ((_hasLog && !_syncsAlways ? earlier.SyncedCopies : earlier.Copies) >= View.Map!.ReplicasPerPartition)
            earlier.Clear();
    }

    /// <summary>
    /// Leaves only the unconfirmed ranges among the recent writes. Otherwise a client that repeats WAIT with a short
    /// timeout would start over each time, and might never succeed.
    /// </summary>
    private void SortCheckedRanges(WrittenKeys earlier, WrittenKeys recent)
    {
        WrittenKeys confirmed = new(), unconfirmed = new();
        foreach (RangeConfirmation range in _ranges)
        {
            if (range.Copies >= TargetCopies)
                confirmed.AddChecked(range.Writes, range.Range, range.Copies, needsSync);
            else
                unconfirmed.AddChecked(range.Writes, range.Range, copies: 0, areSynced: false);
        }
        foreach (WrittenKeys writes in _writes)
        {
            if (_ranges.Exists(range => range.Writes == writes))
                writes.Clear();
            else
                writes.MoveTo(confirmed);
        }
        confirmed.MoveTo(earlier);
        unconfirmed.MoveTo(recent);
    }

    private void Reply()
    {
        int copies = CountCopies();
        if (needsSync)
        {
            _context.Reply.ArrayHeader(2);
            _context.Reply.Integer(_hasLog ? Math.Min(copies, 1) : 0);
        }
        _context.Reply.Integer(Math.Max(copies - 1, 0));
        _context.Finish();
    }
}
