using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Torc.Base;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

public sealed class PipeSenderTests
{
    private const int PipeBytes = 4_096;
    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: PipeBytes, resumeWriterThreshold: PipeBytes / 2, useSynchronizationContext: false));
    private readonly List<string> _closeReasons = [];

    [Fact]
    public async Task Messages_from_many_threads_arrive_intact_and_in_per_thread_order()
    {
        const int threads = 4, each = 4_000;
        using var sender = new PipeSender(_pipe.Writer, long.MaxValue, _closeReasons.Add);
        Task[] senders = [.. Enumerable.Range(0, threads).Select(thread => Task.Run(() =>
        {
            byte[] message = new byte[8];
            for (int i = 0; i < each; i++)
            {
                BinaryPrimitives.WriteInt32LittleEndian(message, thread);
                BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(4), i);
                sender.Send(message);
            }
        }))];
        byte[] received = await Read(threads * each * 8);
        await Task.WhenAll(senders);
        int[] next = new int[threads];
        for (int at = 0; at < received.Length; at += 8)
        {
            int thread = BinaryPrimitives.ReadInt32LittleEndian(received.AsSpan(at));
            BinaryPrimitives.ReadInt32LittleEndian(received.AsSpan(at + 4)).ShouldBe(next[thread]++);
        }
        await sender.WhenEmpty().WaitAsync(TimeSpan.FromSeconds(10));
        sender.WaitingBytes.ShouldBe(0);
        _closeReasons.ShouldBeEmpty();
    }

    [Fact]
    public void A_stalled_reader_is_disconnected_once_and_memory_stays_bounded()
    {
        const int limit = 64 * 1024;
        using var sender = new PipeSender(_pipe.Writer, limit, _closeReasons.Add);
        byte[] bytes = new byte[3_000];
        for (int i = 0; i < 1_000; i++)
        {
            sender.Send(bytes);
            sender.WaitingBytes.ShouldBeLessThanOrEqualTo(limit);
        }
        _closeReasons.Count.ShouldBe(1);
        _closeReasons[0].ShouldContain("stopped reading");
    }

    [Fact]
    public void A_lowered_limit_applies_to_an_open_connection()
    {
        using var sender = new PipeSender(_pipe.Writer, long.MaxValue, _closeReasons.Add);
        sender.Send(new byte[2 * PipeBytes]);
        sender.Send(new byte[100]);
        _closeReasons.ShouldBeEmpty();
        sender.WaitingBytesMax = PipeBytes;
        sender.Send(new byte[100]);
        _closeReasons.Count.ShouldBe(1);
    }

    /// <summary>
    /// A client that writes all its commands before it reads makes no progress unless the node buffers more replies for
    /// it.
    /// </summary>
    [Fact]
    public void Raising_the_buffer_threshold_ends_backpressure()
    {
        int resumes = 0;
        using var sender = new PipeSender(_pipe.Writer, long.MaxValue, _closeReasons.Add, () => resumes++);
        sender.Send(new byte[2 * PipeBytes]);
        sender.Send(new byte[3 << 20]);
        sender.HasBackpressure.ShouldBeTrue();
        sender.BackpressureBytes = 4 << 20;
        (sender.HasBackpressure, resumes).ShouldBe((false, 1));
    }

    [Fact]
    public async Task Stalled_output_is_reported_until_it_drains()
    {
        using var sender = new PipeSender(_pipe.Writer, long.MaxValue, _closeReasons.Add);
        sender.StalledSinceMicros.ShouldBe(0);
        sender.Send(new byte[2 * PipeBytes]);
        sender.Send(new byte[100]);
        sender.StalledSinceMicros.ShouldBeGreaterThan(0);
        sender.WaitingBytes.ShouldBe(2 * PipeBytes + 100);
        Task empty = sender.WhenEmpty();
        empty.IsCompleted.ShouldBeFalse();
        (await Read(2 * PipeBytes + 100)).Length.ShouldBe(2 * PipeBytes + 100);
        await empty.WaitAsync(TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task Output_drains_when_a_large_send_is_flushed_in_the_middle_of_a_loop_iteration()
    {
        const int large = 2 << 20;
        using var loop = new EventLoop(0, static () => new Instant(1, 1), RingQueue.InputBuffers, static error => throw error);
        loop.Start();
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        using var sender = new PipeSender(pipe.Writer, 2 * large, static _ => { });
        var empty = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(() =>
        {
            sender.Send("+PONG"u8);
            sender.Send(new byte[large]);
            empty.SetResult(sender.WhenEmpty());
        });
        await (await empty.Task).WaitAsync(TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task A_large_send_to_a_fast_reader_does_not_monopolize_the_event_loop()
    {
        const int large = 16 << 20;
        using var loop = new EventLoop(0, static () => new Instant(1, 1), ringBuffers: 0, static error => throw error);
        loop.Start();
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        using var sender = new PipeSender(pipe.Writer, 2 * large, static _ => { });
        var waiting = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        byte[] bytes = new byte[large];
        new SeededRandom(1).Fill(bytes);
        loop.Post(() =>
        {
            sender.Send(bytes);
            loop.Post(() => waiting.SetResult(sender.WaitingBytes));
        });
        (await waiting.Task).ShouldBeGreaterThan(large / 2);
        await sender.WhenEmpty();
        (await pipe.Reader.ReadAsync()).Buffer.ToArray().AsSpan().SequenceEqual(bytes).ShouldBeTrue();
    }

    [Fact]
    public void Sends_on_a_closed_connection_are_discarded()
    {
        var sender = new PipeSender(_pipe.Writer, 100, _closeReasons.Add);
        _pipe.Reader.Complete();
        sender.Send(new byte[10]);
        sender.Send(new byte[1_000]);
        sender.WhenEmpty().IsCompleted.ShouldBeTrue();
        sender.Dispose();
        _closeReasons.ShouldBeEmpty();
    }

    private async Task<byte[]> Read(int count)
    {
        byte[] all = new byte[count];
        for (int at = 0; at < count;)
        {
            ReadResult read = await _pipe.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(10));
            ReadOnlySequence<byte> some = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, count - at));
            some.CopyTo(all.AsSpan(at));
            at += (int)some.Length;
            _pipe.Reader.AdvanceTo(some.End);
        }
        return all;
    }
}
