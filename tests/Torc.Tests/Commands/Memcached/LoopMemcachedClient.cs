using System.Buffers;
using System.Text;
using Torc.Base;
using Torc.Commands.Memcached;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Memcached;

/// <summary>
/// A memcached client of an in-process test node (<see cref="LoopNode"/>). In requests and replies, | stands for CRLF.
/// </summary>
internal sealed class LoopMemcachedClient(LoopCluster cluster, int node)
{
    private const int RoundsMax = 100_000;

    private readonly MemcachedSession _session = new(cluster[node].Session);
    private readonly StringBuilder _replies = new();
    private ReadOnlySequence<byte> _input = ReadOnlySequence<byte>.Empty;

    /// <summary>Sends requests without delivering any messages between nodes.</summary>
    public void Send(string requests)
    {
        _input = new ReadOnlySequence<byte>(
            [.. _input.ToArray(), .. Encoding.Latin1.GetBytes((requests + "|").Replace("|", "\r\n"))]);
        Pump();
    }

    public string Call(string requests)
    {
        Send(requests);
        return Replies();
    }

    /// <summary>Runs the cluster until every request is answered, and returns the replies.</summary>
    public string Replies() => RawReplies().Replace("\r\n", "|").TrimEnd('|');

    /// <summary>Sends and receives bytes unchanged, for the binary protocol.</summary>
    public byte[] Call(byte[] requests)
    {
        _input = new ReadOnlySequence<byte>(requests);
        return Encoding.Latin1.GetBytes(RawReplies());
    }

    private string RawReplies()
    {
        for (int round = 0; ; round++)
        {
            round.ShouldBeLessThan(RoundsMax);
            cluster.Run();
            Pump();
            if (cluster[node].IsIdle && (_input.IsEmpty || cluster[node].IsClosing))
                break;
            if (round % 50 == 49)
                cluster.Elapse(100);
        }
        string replies = _replies.ToString();
        _replies.Clear();
        return replies;
    }

    /// <summary>Returns the item's CAS value, as reported by <c>gets</c>.</summary>
    public string CasOf(string key) => Call($"gets {key}").Split('|')[0].Split(' ')[4];

    private void Pump()
    {
        _session.Receive(ref _input, cluster.Now);
        cluster[node].Receive([]);
        _session.OnDelivered(cluster.Now);
        cluster[node].Receive([]);
        ByteWriter output = _session.TakeOutput();
        _replies.Append(Encoding.Latin1.GetString(output.Written));
        output.Clear();
    }
}
