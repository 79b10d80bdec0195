using System.Text;
using Torc.Cli.Migration.Target;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Services.Migration;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Cli.Migration;

/// <summary>The importer's connection to an in-process test cluster, with fault injection.</summary>
internal sealed class LoopChannel(int nodes = 3, int segmentBytes = 1 << 20) : IRetryingChannel
{
    private readonly IndexedCluster _cluster = new(nodes, storage: new StorageOptions
    {
        SegmentBytes = segmentBytes,
        Mode = StorageMode.Memory,
        LargeRows = new LargeCollections(),
    });

    public LoopCluster Loop => _cluster.Loop;

    /// <summary>The number of calls that still succeed. Later calls throw, to simulate killing the importer.</summary>
    public int CallsLeft { get; set; } = int.MaxValue;

    public bool LosesExecReply { get; set; }

    /// <summary>Sees each batch as Latin-1 text, and can change it before it is sent.</summary>
    public Func<string, string>? Rewrite { get; set; }

    public RespValue[] Call(CommandBatch batch) => CallOnce(batch);

    public RespValue[] CallOnce(CommandBatch batch)
    {
        if (CallsLeft-- <= 0)
            throw new OperationCanceledException();
        _cluster[0].Receive(
            Rewrite is null ? batch.Bytes : Encoding.Latin1.GetBytes(Rewrite(Encoding.Latin1.GetString(batch.Bytes))));
        _cluster.Loop.Run();
        for (int step = 0; step < 1_000 && !_cluster[0].IsIdle; step++)
        {
            _cluster.SubmitClusterRequests(0);
            _cluster.Loop.Elapse(20);
        }
        ReadOnlySpan<byte> output = _cluster[0].TakeOutputBytes();
        if (LosesExecReply && batch.Bytes.EndsWith("EXEC\r\n"u8))
            throw new IOException("the connection broke");
        var replies = new RespValue[batch.Count];
        for (int index = 0; index < replies.Length; index++)
        {
            new RespReplyReader().Read(ref output, out RespValue? reply, out _).ShouldBe(ReplyOutcome.Reply);
            replies[index] = reply!;
        }
        return replies;
    }

    /// <summary>Runs a space-separated command, and returns the reply even if it is an error.</summary>
    public RespValue Execute(string command, int database = 0)
    {
        using CommandBatch batch = CommandBatch.InDatabase(database).Add(command.Split(' ').AsSpan());
        return Call(batch)[1];
    }

    public void Dispose()
    {
    }
}
