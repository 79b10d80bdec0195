using System.Net.Sockets;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Feeds;

/// <summary>
/// Updates hashes through every node, and ignores failures. Most writes add a field that no later write replaces, so a
/// lost change feed entry leaves a lasting difference in a consumer's copy.
/// </summary>
internal sealed class HashLoad : IDisposable
{
    internal const string Prefix = "user:", Counter = "user:counter", Large = "user:large";
    internal const int Keys = 300;

    private const int ClientsPerNode = 2, PauseMs = 5;

    private readonly Task[] _clients;
    private volatile bool _isStopping;
    private int _sent, _acknowledged;

    internal HashLoad(TorcCluster cluster) => _clients =
    [
        .. Enumerable.Range(0, ClientsPerNode * cluster.Nodes.Length).Select(client => Task.Factory.StartNew(
            () => Run(cluster[client / ClientsPerNode], new Random(client)),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)),
    ];

    internal void WaitForWrites(int count)
    {
        int goal = Volatile.Read(ref _acknowledged) + count;
        Wait.Until($"{count} more writes", () => Volatile.Read(ref _acknowledged) >= goal);
    }

    public void Dispose()
    {
        _isStopping = true;
        Task.WaitAll(_clients);
    }

    private void Run(TorcNode node, Random random)
    {
        while (!_isStopping)
        {
            try
            {
                using RespClient client = node.Connect();
                for (; !_isStopping; Thread.Sleep(PauseMs))
                {
                    if (!client.Call(Next(random)).IsError)
                        Interlocked.Increment(ref _acknowledged);
                }
            }
            catch (Exception error) when (error is IOException or SocketException)
            {
                Thread.Sleep(10 * PauseMs);
            }
        }
    }

    private string[] Next(Random random)
    {
        const string Move = "redis.call('HINCRBY', KEYS[1], 'credit', -1) redis.call('HINCRBY', KEYS[2], 'credit', 1)";
        string key = $"{Prefix}{random.Next(Keys)}", other = $"{Prefix}{random.Next(Keys)}";
        string unique = $"field:{Interlocked.Increment(ref _sent)}";
        return random.Next(100) switch
        {
            0 => ["DEL", key],
            1 => ["RENAME", key, other],
            2 => ["PEXPIRE", key, "100"],
            3 => ["SET", key, "not a hash", "PX", "300"],
            4 => ["HPEXPIRE", key, "100", "FIELDS", "1", "name"],
            5 => ["HSET", Large, unique, "x"],
            < 15 => ["HDEL", key, "name", "credit"],
            < 25 => ["EVAL", Move, "2", key, other],
            < 45 => ["HINCRBY", Counter, "count", "1"],
            _ => ["HSET", key, unique, "x", "name", $"Zoë '{unique}\""],
        };
    }
}
