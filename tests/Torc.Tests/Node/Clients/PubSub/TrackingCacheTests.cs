using System.Globalization;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Node.Clients.PubSub;

/// <summary>
/// Clients of five nodes each keep a naive client-side cache: a reply stores a key, and an invalidation removes it, in
/// arrival order. At the same time, keys change, messages are delayed and nodes lose their connections. Once the
/// cluster is idle, no cache may hold a stale value.
/// </summary>
public sealed class TrackingCacheTests
{
    private const int Nodes = 5; // A key has three replicas, so two nodes depend on invalidations from their peers.
    private static readonly string[] Keys = ["a", "b", "c", "d"];

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    [InlineData(6, true)]
    [InlineData(7, false, true)]
    [InlineData(8, false, true)]
    [InlineData(9, true, true)]
    [InlineData(10, true, true)]
    [Trait("Category", "Long")]
    public void No_client_caches_a_stale_value(int seed, bool isBroadcast, bool isNoLoop = false)
    {
        var random = new SeededRandom((ulong)seed);
        var cluster = new LoopCluster(Nodes);
        Reader[] readers = [.. Enumerable.Range(0, Nodes).Select(node => new Reader(cluster[node], isNoLoop))];
        foreach (Reader reader in readers)
        {
            reader.Node.Call("HELLO", "3").ShouldNotBeEmpty();
            reader.Node.CallPipelined($"CLIENT TRACKING ON{(isBroadcast ? " BCAST" : "")}{(isNoLoop ? " NOLOOP" : "")}")
                .ShouldBe("+OK");
        }
        for (int round = 0; round < 40; round++)
        {
            int lost = random.Below(6) == 0 ? random.Below(Nodes) : -1;
            for (int step = 0; step < 40; step++)
            {
                Act(readers[random.Below(Nodes)], random);
                for (int frames = random.Below(4); frames > 0; frames--)
                    cluster.RunOnce();
                if (step == 20 && lost >= 0)
                    cluster.Kill(lost);
            }
            if (lost >= 0)
                cluster.RestartLinks(lost);
            Settle(cluster, readers);
            foreach (Reader reader in readers)
                reader.Compare(cluster, $"seed {seed}, round {round}");
        }
        readers.Sum(static reader => reader.Compared).ShouldBeGreaterThan(100, "too few cached values were checked");
    }

    private static void Act(Reader reader, SeededRandom random)
    {
        string key = Keys[random.Below(Keys.Length)], other = Keys[random.Below(Keys.Length)],
            value = random.Below(1_000).ToString(CultureInfo.InvariantCulture);
        switch (random.Below(40))
        {
            case 0:
                reader.Send(null, "SET", key, value);
                break;
            case 1:
                reader.Send(null, "MSET", key, value, other, value);
                break;
            case 2:
                reader.Send(null, "DEL", key);
                break;
            case 3:
                reader.Send(null, "INCR", key);
                break;
            case 4:
                reader.Send(null, "EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", key, value);
                break;
            case 5 when random.Below(4) == 0:
                reader.Send(null, "FLUSHDB");
                break;
            case 6 or 7 or 8:
                reader.Send(key, "EVAL", "return redis.call('get', KEYS[1])", "1", key);
                break;
            default:
                reader.Send(key, "GET", key);
                break;
        }
    }

    private static void Settle(LoopCluster cluster, Reader[] readers)
    {
        for (int waited = 0; waited < 60 && (waited == 0 || readers.Any(static reader => reader.Waiting > 0)); waited++)
        {
            cluster.Elapse(1_000);
            foreach (Reader reader in readers)
                reader.ReadOutput();
        }
        readers.ShouldAllBe(static reader => reader.Waiting == 0);
    }

    /// <summary>With NOLOOP, the client itself removes the keys that it writes from its cache.</summary>
    private sealed class Reader(LoopNode node, bool isNoLoop)
    {
        private readonly Dictionary<string, string> _cache = [];
        // For each pending reply, the key to cache it under, or null if the command is not a read.
        private readonly Queue<(string? Key, string[] Command)> _pending = new();

        private string _last = "";

        public LoopNode Node => node;

        public int Waiting => _pending.Count;

        public int Compared { get; private set; }

        public void Send(string? key, params string[] command)
        {
            using var bytes = new ByteWriter();
            bytes.Command(command);
            _pending.Enqueue((key, command));
            node.Receive(bytes.Written);
        }

        public void ReadOutput()
        {
            ReadOnlySpan<byte> output = node.TakeOutputBytes();
            var reader = new RespReplyReader();
            while (!output.IsEmpty)
            {
                reader.Read(ref output, out RespValue? value, out _).ShouldBe(ReplyOutcome.Reply);
                if (value!.Kind != RespKind.Push)
                    CacheReply(_pending.Dequeue(), value);
                else if (value.Items[1].Kind == RespKind.Null)
                    _cache.Clear();
                else
                    value.Items[1].Items.ToList().ForEach(key => _cache.Remove(key.Text));
            }
        }

        public void Compare(LoopCluster cluster, string context)
        {
            foreach ((string key, string cached) in _cache.ToArray())
            {
                Send("", "GET", key);
                for (int waited = 0; waited < 20 && Waiting > 0; waited++)
                {
                    cluster.Elapse(100);
                    ReadOutput();
                }
                cached.ShouldBe(_last, $"{context}, {key} at node {node.Index}");
                Compared++;
            }
        }

        private void CacheReply((string? Key, string[] Command) sent, RespValue value)
        {
            string? key = sent.Key;
            if (key is null && isNoLoop)
                Array.ForEach(sent.Command, argument => _cache.Remove(argument));
            if (key is null || value.Kind == RespKind.Error)
                return;
            _last = value.Kind == RespKind.Null ? "(null)" : value.Text;
            if (key.Length > 0)
                _cache[key] = _last;
        }
    }
}
