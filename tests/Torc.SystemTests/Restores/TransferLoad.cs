using System.Net.Sockets;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Restores;

/// <summary>Moves random amounts between accounts without hash tags. The balances must always add up to zero.</summary>
internal sealed class TransferLoad : IDisposable
{
    private const int PauseMs = 5;

    /// <summary>
    /// Padding that each transfer writes to fill log segments, so that compaction runs during the test.
    /// </summary>
    private static readonly string Memo = new('m', 3_000);

    private readonly Thread[] _threads;
    private volatile bool _isStopped;
    private int _committed;

    internal TransferLoad(IEnumerable<TorcNode> nodes)
    {
        _threads = [.. nodes.Select((node, seed) => new Thread(() => Run(node, new Random(seed))))];
        Array.ForEach(_threads, static thread => thread.Start());
    }

    internal static string[] Accounts { get; } = [.. Enumerable.Range(0, 200).Select(static at => $"account:{at}")];

    internal int Committed => Volatile.Read(ref _committed);

    public void Dispose()
    {
        _isStopped = true;
        Array.ForEach(_threads, static thread => thread.Join());
    }

    private void Run(TorcNode node, Random random)
    {
        while (!_isStopped)
        {
            try
            {
                using RespClient client = node.Connect();
                for (; !_isStopped; Thread.Sleep(PauseMs))
                    Transfer(client, random);
            }
            catch (Exception error) when (error is IOException or SocketException)
            {
                Thread.Sleep(20 * PauseMs); // the node was killed
            }
        }
    }

    private void Transfer(RespClient client, Random random)
    {
        string[] accounts = random.GetItems(Accounts, 2);
        string amount = $"{random.Next(1, 1_000_000)}";
        string[][] commands =
        [
            ["MULTI"], ["DECRBY", accounts[0], amount], ["INCRBY", accounts[1], amount],
            ["SET", $"memo:{accounts[0]}", Memo], ["EXEC"],
        ];
        foreach (string[] command in commands)
            client.Append(command);
        client.Flush();
        if (commands.Count(_ => !client.ReadReply().IsError) == commands.Length)
            Interlocked.Increment(ref _committed);
    }
}
