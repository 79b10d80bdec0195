using Torc.Base;
using Torc.Storage;
using Torc.Storage.Deadlines;
using Torc.Storage.Memory;

namespace Torc.Tests.Storage.Deadlines;

public sealed class DeadlineQueueTests
{
    private const long StartMs = 1_800_000_000_000;

    private static readonly byte[] Keyspaces = [0, 1, 15, 16, 254];

    /// <summary>The queue grows and shrinks several times, so pages split, merge and move at every level.</summary>
    [Theory]
    [InlineData(1UL, 20)]
    [InlineData(2UL, 5_000)]
    [InlineData(3UL, 100_000_000)]
    public void The_queue_matches_a_dictionary(ulong seed, int spreadMs)
    {
        var random = new SeededRandom(seed);
        using var queue = new DeadlineQueue();
        Dictionary<int, QueuedDeadline> model = [];
        for (int step = 1; step <= 240_000; step++)
        {
            bool isGrowing = step / 40_000 % 2 == 0;
            int number = (int)random.Below(12_000);
            RecordKey key = KeyOf(number);
            bool isQueued = model.TryGetValue(number, out QueuedDeadline entry);
            long oldMs = isQueued ? entry.DeadlineMs : DeadlineQueue.None;
            if (random.Chance(isGrowing ? 0.1 : 0.8))
            {
                queue.Change(key, oldMs, DeadlineQueue.None);
                model.Remove(number);
            }
            else if (isQueued && random.Chance(0.5))
            {
                var lane = (DeadlineLane)random.Below(4);
                queue.Move(entry, lane);
                queue.Load(key, oldMs); // adding it again has no effect in any lane
                model[number] = entry with { Lane = lane };
            }
            else if (StartMs + (step / 10) + (long)random.Below(spreadMs) is var newMs && newMs != oldMs)
            {
                queue.Change(key, oldMs, newMs);
                model[number] = new(DeadlineLane.Scheduled, newMs, key.Keyspace, key.Partition, key.Hash);
            }
            if (step % 8_000 == 0)
                ShouldMatch(queue, model.Values, $"seed {seed}, step {step}");
        }
    }

    [Theory]
    [InlineData(0, 20)]
    [InlineData(86_400_000, 28)]
    public void Memory_follows_the_number_of_keys(int spreadMs, int bytesPerKeyMax)
    {
        const int keys = 200_000;
        var random = new SeededRandom(1);
        long[] deadlines =
            [.. Enumerable.Range(0, keys).Select(number => StartMs + (number / 5) + (long)random.Below(spreadMs + 1))];
        using var queue = new DeadlineQueue();
        long mappedBefore = NativeMemoryCounter.BytesOfThread;
        for (int number = 0; number < keys; number++)
            queue.Change(KeyOf(number), DeadlineQueue.None, deadlines[number]);
        queue.Bytes.ShouldBeInRange(16 * keys, bytesPerKeyMax * keys);

        foreach (int number in Enumerable.Range(0, keys).Where(static number => number % 100 != 0))
            queue.Change(KeyOf(number), deadlines[number], DeadlineQueue.None);

        queue.Bytes.ShouldBeLessThan(48 * keys / 100);
        (NativeMemoryCounter.BytesOfThread - mappedBefore).ShouldBe(256 << 10);
    }

    [Fact]
    public void A_deadline_beyond_the_range_is_queued_last_and_can_be_removed()
    {
        using var queue = new DeadlineQueue();
        queue.Change(KeyOf(1), DeadlineQueue.None, long.MaxValue - 1);
        queue.TryPeek(DeadlineLane.Scheduled, out QueuedDeadline entry).ShouldBeTrue();
        entry.DeadlineMs.ShouldBe(DeadlineQueue.DeadlineMsMax);

        queue.Change(KeyOf(1), long.MaxValue - 1, DeadlineQueue.None);

        (queue.Count, queue.Bytes).ShouldBe((0, 0));
    }

    private static RecordKey KeyOf(int number) =>
        new(Keyspaces[number % Keyspaces.Length], (ushort)(number * 7 % 16_384), BitConverter.GetBytes(number));

    private static void ShouldMatch(DeadlineQueue queue, IEnumerable<QueuedDeadline> model, string context)
    {
        QueuedDeadline[] expected = [.. model.OrderBy(static entry =>
            (entry.Lane, entry.DeadlineMs, entry.Keyspace, entry.Partition, entry.Hash))];
        List<QueuedDeadline> actual = [];
        for (QueuedDeadline entry = default; queue.TryFindNext(entry, out entry);)
            actual.Add(entry);
        actual.SequenceEqual(expected).ShouldBeTrue(context);
        queue.Count.ShouldBe(expected.Length, context);
        foreach (IGrouping<DeadlineLane, QueuedDeadline> lane in expected.GroupBy(static entry => entry.Lane))
        {
            queue.TryPeek(lane.Key, out QueuedDeadline first).ShouldBeTrue(context);
            (first, queue.CountOf(lane.Key)).ShouldBe((lane.First(), lane.Count()), context);
        }
        foreach (IGrouping<byte, QueuedDeadline> keyspace in expected.GroupBy(static entry => entry.Keyspace))
            queue.MeanDeadlineMs(keyspace.Key)!.Value.ShouldBe(keyspace.Average(static entry => entry.DeadlineMs), 1);
    }
}
