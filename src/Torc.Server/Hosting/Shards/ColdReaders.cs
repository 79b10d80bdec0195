using System.Diagnostics.CodeAnalysis;
using Torc.Server.Platform.Runtime;
using Torc.Storage;

namespace Torc.Server.Hosting.Shards;

/// <summary>
/// Threads that read records from disk for all shards, so that no thread that serves a shard waits for a disk. What may
/// wait is bounded by the operations that a shard may have under way.
/// </summary>
internal sealed class ColdReaders : IDisposable
{
    private const int Threads = 4;

    /// <summary>After a read of this size, the thread waits while the process is above its memory limit.</summary>
    private const int BrakedFromBytes = 256 << 10;
    private const int BrakedMsMax = 100;

    private readonly MemoryBrake _brake;
    private readonly Queue<(ShardHost Host, ColdRead Read)> _reads = new(); // its own lock: those who wait for it sleep, where the framework's queues spin first
    private readonly Thread[] _threads;
    private readonly IFatalErrorHandler _fate;
    private readonly PromotionPacer _pacer = new();
    private bool _isClosed;

    internal ColdReaders(IFatalErrorHandler fate, MemoryBrake brake)
    {
        _brake = brake;
        _fate = fate;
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

    /// <summary>Reads, and tells the shard: at once what the system has in memory, the rest on a thread that may wait.</summary>
    internal void Read(ShardHost host, ColdRead read)
    {
        // A try that fails asks the disk for the record. That call has to wait when the disk has very many requests already, so it is not made then.
        if (Waiting < Threads && read.TryRunAtOnce())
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

    /// <summary>What was added before is read.</summary>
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
                read.Run(host.Disk);
                long allocatedBytes = GC.GetAllocatedBytesForCurrentThread() - allocatedBefore;
                if (read.BuildsValue)
                    _pacer.OnAllocated(allocatedBytes);
                host.OnColdRead(read);
                if (allocatedBytes >= BrakedFromBytes)
                    WaitForMemory(allocatedBytes);
            }
        }
        catch (Exception error)
        {
            _fate.Fail(error);
        }
    }

    private void WaitForMemory(long bytes)
    {
        for (int waitedMs = 0; waitedMs < BrakedMsMax && _brake.IsOn(bytes); waitedMs++)
            Thread.Sleep(1);
    }

    /// <summary>Waits for a read; false: none will come.</summary>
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
