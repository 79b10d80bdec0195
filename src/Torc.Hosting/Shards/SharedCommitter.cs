using Torc.Platform.Runtime;
using Torc.Platform.Sockets;
using Torc.Storage;
using Torc.Storage.Log;

namespace Torc.Hosting.Shards;

/// <summary>
/// Implements group commit across the shards of a node with durability <c>always</c>. In each round, one thread takes
/// the pending records of all shards, and makes them durable with one sync of the <see cref="SyncJournal"/>. A shard
/// with much to write is left to its own <see cref="ShardCommitter"/>, so bulk loads still sync in parallel. So is
/// every shard while the journal is full, until each has synced its own files.
/// </summary>
internal sealed class SharedCommitter : IDisposable
{
    private const int IdleWaitMs = 100;

    private readonly ShardCommitter[] _members;
    private readonly SyncJournal _journal;
    private readonly Func<bool> _isAllowed;
    private readonly IFatalErrorHandler _fatalErrors;
    private readonly List<(int Shard, FlushGroup Group)> _round = [], _unshared = [];
    private readonly WakeUp _work = WakeUp.Create();
    private readonly Thread _thread;
    private volatile bool _isEnabled, _stopping;

    /// <param name="members">The committers of all shards, in the order of their indexes.</param>
    /// <param name="journal">The journal, which this object owns.</param>
    /// <param name="isAllowed">Whether older versions, which would ignore the journal, refuse the directory.</param>
    /// <param name="fatalErrors">Receives the failure of a write or sync.</param>
    internal SharedCommitter(
        ShardCommitter[] members, SyncJournal journal, Func<bool> isAllowed, IFatalErrorHandler fatalErrors)
    {
        _members = members;
        _journal = journal;
        _isAllowed = isAllowed;
        _fatalErrors = fatalErrors;
        _thread = new Thread(Run) { IsBackground = true, Name = "commit" };
        foreach (ShardCommitter member in members)
            member.Shared = this;
    }

    internal bool IsEnabled => _isEnabled;

    internal void Start() => _thread.Start();

    internal void Wake() => _work.Set();

    /// <summary>Stops the thread. The shards then sync their own files. Safe to call twice.</summary>
    public void Dispose()
    {
        _stopping = true;
        while (_thread.IsAlive)
        {
            _work.Set();
            _thread.Join(IdleWaitMs);
        }
        _isEnabled = false;
        _journal.Dispose();
    }

    private void Run()
    {
        try
        {
            while (!_stopping)
            {
                if (_journal.IsFull && !Array.Exists(_members, static member => member.NeedsJournal))
                    _journal.Restart();
                _isEnabled = !_journal.IsFull && (_isEnabled || _isAllowed());
                _work.Wait(IdleWaitMs);
                RunRound();
                ReleaseAll();
                if (_journal.IsFull && _isEnabled)
                    EmptyJournal();
            }
        }
        catch (Exception error)
        {
            _fatalErrors.Fail(error);
        }
    }

    private void EmptyJournal()
    {
        _isEnabled = false;
        foreach (ShardCommitter member in _members.Where(static member => member.NeedsJournal))
            member.SyncOwnFiles();
    }

    private void RunRound()
    {
        _round.Clear();
        for (int shard = 0; shard < _members.Length; shard++)
        {
            if (_members[shard].BeginShared() is { } group)
                _round.Add((shard, group));
        }
        long began = HostClock.MonotonicMicros;
        if (_round.Count > 1) // a lone group is cheaper to sync in its own file
        {
            foreach ((int shard, FlushGroup group) in _round)
                _journal.TryAdd(shard, group);
            _journal.Commit();
        }
        long micros = HostClock.MonotonicMicros - began;
        _unshared.Clear();
        foreach ((int shard, FlushGroup group) in _round)
        {
            if (group.IsDone)
                _members[shard].EndShared(group, micros);
            else
                _unshared.Add((shard, group));
        }
        foreach ((int shard, FlushGroup group) in _unshared)
        {
            if (_round.Count > 1)
                ReleaseAll(); // the others need not wait for this sync
            _members[shard].EndShared(group, micros);
        }
    }

    private void ReleaseAll()
    {
        foreach (ShardCommitter member in _members)
            member.ReleaseOnLoop();
    }
}
