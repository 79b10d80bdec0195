using RedLockNet;
using RedLockNet.SERedis;
using RedLockNet.SERedis.Configuration;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>RedLock.net guards a critical section, using a three-node cluster as a single Redis server.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class RedLockTests
{
    private const int Instances = 4, TurnsEach = 25;

    [SystemFact]
    public async Task The_lock_stays_exclusive_when_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        ConnectionMultiplexer[] connections = [.. Enumerable.Range(0, Instances).Select(_ => Connections.Open(cluster))];
        int inside = 0, turns = 0;
        using var halfway = new SemaphoreSlim(0);

        async Task Work(ConnectionMultiplexer connection)
        {
            using RedLockFactory factory = RedLockFactory.Create([new RedLockMultiplexer(connection)]);
            for (int done = 0; done < TurnsEach;)
            {
                await using IRedLock held = await factory.CreateLockAsync("printer", TimeSpan.FromSeconds(10), Wait.Timeout, TimeSpan.FromMilliseconds(5));
                if (!held.IsAcquired)
                    continue;
                Interlocked.Increment(ref inside).ShouldBe(1);
                await Task.Yield();
                if (++turns == Instances * TurnsEach / 2)
                    halfway.Release();
                Interlocked.Decrement(ref inside).ShouldBe(0);
                done++;
            }
        }

        Task[] work = [.. connections.Select(connection => Task.Run(() => Work(connection)))];
        (await halfway.WaitAsync(Wait.Timeout)).ShouldBeTrue();
        Connections.KillNodeOf(connections[0], cluster);
        await Task.WhenAll(work);

        turns.ShouldBe(Instances * TurnsEach);
        Array.ForEach(connections, static connection => connection.Dispose());
    }
}
