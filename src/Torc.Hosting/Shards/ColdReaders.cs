using System.Diagnostics.CodeAnalysis;
using Torc.Platform.Runtime;
using Torc.Storage;

namespace Torc.Hosting.Shards;

/// <summary>
/// Threads that read records from disk for all shards, so that a thread running a shard never blocks on the disk. The
/// queue is bounded by the shards' limits on operations in flight.
/// </summary>
internal sealed class ColdReaders : IDisposable
{
    private const int Threads = 4;

    /// <summary>After a read of this size, the thread waits while the process is above its memory limit.</summary>
    private const int ThrottleFromBytes = 256 << 10;
    private const int ThrottleMsMax = 100;

    private readonly MemoryBrake _brake;
    // Also serves as its own lock. Waiting threads sleep at once, whereas .NET's blocking queues spin first.
    private readonly Queue<(ShardHost Host, ColdRead Read)> _reads = new();
    private readonly Thread[] _threads;
    private readonly IFatalErrorHandler _fatalErrors;
    private readonly PromotionPacer _pacer = new();
    private int _isSearching;
    private bool _isClosed;

    internal ColdReaders(IFatalErrorHandler fatalErrors, MemoryBrake brake)
    {
        _brake = brake;
        _fatalErrors = fatalErrors;
        _threads = new Thread[Threads];
        for (int i = 0; i < Threads; i++)
        {
            _threads[i] = new Thread(Run) { IsBackground = true, Name = $"cold read {i}" };
            _threads[i].Start();
        }
    }

    internal int Waiting
    {
        get
        {
            lock (_reads)
                return _reads.Count;
        }
    }

    /// <summary>
    /// Reads a record and notifies the shard. Data in the page cache is read inline, and other reads are queued for a
    /// reader thread.
    /// </summary>
    internal void Read(ShardHost host, ColdRead read)
    {
        // A nonblocking read that misses the cache still starts disk I/O, and can block if the disk's queue is full.
        // Skip the attempt when reads are backed up.
        if (Waiting < Threads && read.TryRunInline())
        {
            host.OnColdRead(read);
            return;
        }
        lock (_reads)
        {
            if (_isClosed)
                return;
            _reads.Enqueue((host, read));
            Monitor.Pulse(_reads);
        }
    }

    /// <summary>Finishes the queued reads and stops the threads.</summary>
    public void Dispose()
    {
        lock (_reads)
        {
            _isClosed = true;
            Monitor.PulseAll(_reads);
        }
        foreach (Thread thread in _threads)
            thread.Join();
    }

    private void Run()
    {
        try
        {
            while (TryTake(out ShardHost? host, out ColdRead? read))
            {
                long allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
                Run(read, host);
                long allocatedBytes = GC.GetAllocatedBytesForCurrentThread() - allocatedBefore;
                // The objects of a large value all survive, so the pacer triggers small, frequent collections to keep
                // each garbage collection pause short.
                if (read.BuildsLargeValue)
                    _pacer.OnAllocated(allocatedBytes);
                host.OnColdRead(read);
                if (allocatedBytes >= ThrottleFromBytes)
                    WaitForMemory(allocatedBytes);
            }
        }
        catch (Exception error)
        {
            _fatalErrors.Fail(error);
        }
    }

    /// <summary>Only one thread searches at a time, so that the others stay free for short reads.</summary>
    private void Run(ColdRead read, ShardHost host)
    {
        bool searches = read.HasSearch && Interlocked.Exchange(ref _isSearching, 1) == 0;
        if (!searches)
            read.PostponeSearch();
        read.Run(host.Disk);
        if (searches)
            Volatile.Write(ref _isSearching, 0);
    }

    private void WaitForMemory(long bytes)
    {
        for (int waitedMs = 0; waitedMs < ThrottleMsMax && _brake.ShouldWait(bytes); waitedMs++)
            Thread.Sleep(1);
    }

    /// <summary>Waits for the next read. Returns false when the queue is closed and empty.</summary>
    private bool TryTake([NotNullWhen(true)] out ShardHost? host, [NotNullWhen(true)] out ColdRead? read)
    {
        lock (_reads)
        {
            while (_reads.Count == 0 && !_isClosed)
                Monitor.Wait(_reads);
            bool isTaken = _reads.TryDequeue(out (ShardHost Host, ColdRead Read) next);
            (host, read) = next;
            return isTaken;
        }
    }
}
