using System.Diagnostics;
using Torc.Base;
using Torc.Cli.Bench.Driving;
using Torc.Cli.Bench.Keys;
using Torc.Cli.Bench.Workloads;

namespace Torc.Cli.Bench;

/// <summary>
/// One benchmark run. It opens the connections, runs the worker threads, and merges their statistics.
/// </summary>
internal sealed class BenchRun : IDisposable
{
    private readonly BenchOptions _options;
    private readonly List<Connection> _connections = [];
    private readonly Worker[] _workers;
    private readonly Phase _phase;

    internal BenchRun(BenchOptions options)
    {
        _options = options;
        var keys = new KeySpace(options.Workload.IsPreload ? 0 : options.Keys, options.Connections * options.Pipeline);
        var random = new SeededRandom(options.Seed);
        // Create the key and value generators before the clock starts, because initializing a Zipfian distribution is
        // slow.
        Connection[][] connections = [.. Enumerable.Range(0, options.Threads).Select(OpenForThread)];
        WorkloadSource[] sources = [.. Enumerable.Range(0, options.Threads).Select(thread =>
            new WorkloadSource(options.Workload, options.Distribution, keys, random.Fork($"operations {thread}")))];
        ValueSource[] values = [.. Enumerable.Range(0, options.Threads).Select(thread =>
            new ValueSource(options.ValueBytes, random.Fork($"values {thread}")))];
        long now = Stopwatch.GetTimestamp();
        long from = now + Ticks(options.WarmUpSeconds);
        long requests = options.Workload.IsPreload ? options.Keys : options.Requests;
        _phase = new Phase(from, from + Ticks(options.Seconds), requests);
        _workers = [.. Enumerable.Range(0, options.Threads).Select(thread => new Worker(
            options, _phase, new Schedule(options.Rate / options.Threads, now), sources[thread], values[thread], connections[thread]))];
    }

    /// <summary>
    /// Runs until the workload ends or is canceled, and returns the merged statistics. Calls
    /// <paramref name="progress"/> a few times per second.
    /// </summary>
    internal Tally Run(Action<BenchProgress> progress, CancellationToken cancelled)
    {
        using CancellationTokenRegistration registration = cancelled.Register(_phase.Cancel);
        Thread[] threads = [.. _workers.Select((worker, index) => new Thread(worker.Run) { IsBackground = true, Name = $"bench {index}" })];
        foreach (Thread thread in threads)
            thread.Start();
        foreach (Thread thread in threads)
        {
            while (!thread.Join(BenchProgress.IntervalMs))
                progress(Progress());
        }
        progress(Progress());
        var total = new Tally();
        foreach (Worker worker in _workers)
            total.Add(worker.Tally);
        return total;
    }

    public void Dispose()
    {
        foreach (Connection connection in _connections)
            connection.Dispose();
    }

    /// <summary>
    /// Opens one thread's connections. Connections are assigned round-robin to both threads and targets.
    /// </summary>
    private Connection[] OpenForThread(int thread)
    {
        var opened = new List<Connection>();
        try
        {
            for (int number = thread; number < _options.Connections; number += _options.Threads)
            {
                opened.Add(Dialer.Open(_options, _options.Targets[number % _options.Targets.Count], opened.Count));
                _connections.Add(opened[^1]);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
        return [.. opened];
    }

    private BenchProgress Progress()
    {
        long now = Stopwatch.GetTimestamp(), done = 0, failed = 0, warmUp = 0;
        var latencies = new LogLinearHistogram();
        foreach (Worker worker in _workers)
        {
            done += worker.Tally.Done;
            failed += worker.Tally.Failed;
            warmUp += worker.Tally.WarmUpOperations;
            foreach (LogLinearHistogram histogram in worker.Tally.Latencies)
                latencies.Add(histogram);
        }
        double measured = Math.Max(0, (now - _phase.MeasureFrom) / (double)Stopwatch.Frequency);
        double fraction = _phase.HasRequestLimit
            ? (done + failed) / (double)(_options.Workload.IsPreload ? _options.Keys : _options.Requests)
            : measured / _options.Seconds;
        return new BenchProgress(_phase.IsMeasured(now), Math.Min(1, fraction), measured, done, warmUp, failed, latencies.Percentile(0.99));
    }

    private static long Ticks(double seconds) => (long)(seconds * Stopwatch.Frequency);
}
