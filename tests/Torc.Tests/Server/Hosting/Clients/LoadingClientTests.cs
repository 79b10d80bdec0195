using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Torc.Server.Hosting.Clients;
using Torc.Tests.Server.Hosting.Peers;

namespace Torc.Tests.Server.Hosting.Clients;

public sealed class LoadingClientTests
{
    private const string Loading = "-LOADING Torc is loading its data; try again soon\r\n";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);
    private readonly PipePair _pipes = new();
    private volatile bool _isReady;

    [Fact]
    public async Task Each_command_is_answered_and_the_connection_is_served_when_the_node_is_ready()
    {
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Say($"PING\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$20000\r\n{new string('x', 20_000)}\r\nGET ");
        (await Hear(2 * Loading.Length)).ShouldBe(Loading + Loading);
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        await Say("a\r\n");
        (await Hear(Loading.Length)).ShouldBe(Loading, "a command that began during loading is also refused");
        (await early.WaitAsync(Patience)).ShouldBeTrue();
        await Say("GET b\r\n");
        ReadResult next = await _pipes.Right.Input.ReadAsync().AsTask().WaitAsync(Patience);
        Encoding.ASCII.GetString(next.Buffer.ToArray()).ShouldBe("GET b\r\n");
    }

    /// <summary>
    /// Cluster clients retry a command after CLUSTERDOWN, and ask another node for the topology after LOADING.
    /// </summary>
    [Fact]
    public async Task A_cluster_client_hears_what_makes_it_go_elsewhere()
    {
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady, isOfCluster: true).Run);
        await Say("CLUSTER SLOTS\r\nGET a\r\n");
        (await Hear(Loading.Length)).ShouldBe(Loading);
        (await Hear(13)).ShouldBe("-CLUSTERDOWN ");
        await _pipes.Left.Output.CompleteAsync();
        (await early.WaitAsync(Patience)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_memcached_client_hears_it_once_for_each_request_that_wants_a_reply()
    {
        string loading = $"SERVER_ERROR {Loading[1..]}";
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady, isOfMemcached: true).Run);
        await Say("get a b\r\ndelete a noreply\r\nset a 0 0 4\r\nmn");
        (await Hear(loading.Length)).ShouldBe(loading);
        _isReady = true;
        await Say("\r\n\r\n");
        (await Hear(loading.Length)).ShouldBe(loading);
        (await early.WaitAsync(Patience)).ShouldBeTrue();
        _pipes.Left.Input.TryRead(out _).ShouldBeFalse();
    }

    [Fact]
    public async Task What_is_no_command_ends_the_connection_with_the_error_of_the_protocol()
    {
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Say("*1\r\n!PING\r\n");
        (await Hear(23)).ShouldBe("-ERR Protocol error: ex");
        await _pipes.Left.Output.CompleteAsync();
        (await early.WaitAsync(Patience)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n")]
    [InlineData("DISCARD", "+OK\r\n")]
    public async Task A_transaction_that_begins_during_loading_is_refused_to_its_end(string end, string reply)
    {
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Say("WATCH from\r\nMULTI\r\nDECRBY from 10\r\n");
        (await Hear((2 * Loading.Length) + 5)).ShouldBe($"{Loading}+OK\r\n{Loading}");
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        await Say("INCRBY to 10\r\n");
        (await Hear(Loading.Length)).ShouldBe(Loading);
        await Say($"{end}\r\n");
        (await Hear(reply.Length)).ShouldBe(reply);
        (await early.WaitAsync(Patience)).ShouldBeTrue();
    }

    [Theory]
    [InlineData("SELECT 3", false)]
    [InlineData("SELECT 0", true)]
    [InlineData("WATCH k", false)]
    [InlineData("WATCH k|UNWATCH", true)]
    [InlineData("TORC.CONSISTENCY WRITE ALL", false)]
    [InlineData("SELECT 3|RESET", true)]
    public async Task A_connection_is_closed_if_it_lacks_state_that_later_commands_rely_on(string sent, bool isServed)
    {
        Task<bool> early = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        foreach (string command in sent.Split('|'))
        {
            await Say($"{command}\r\n");
            (await Hear(Loading.Length)).ShouldBe(Loading);
        }
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        (await early.WaitAsync(Patience)).ShouldBe(isServed);
    }

    private async Task Say(string text) => await _pipes.Left.Output.WriteAsync(Encoding.ASCII.GetBytes(text));

    private async Task<string> Hear(int count)
    {
        ReadResult read = await _pipes.Left.Input.ReadAtLeastAsync(count).AsTask().WaitAsync(Patience);
        string text = Encoding.ASCII.GetString(read.Buffer.Slice(0, count).ToArray());
        _pipes.Left.Input.AdvanceTo(read.Buffer.GetPosition(count));
        return text;
    }
}
