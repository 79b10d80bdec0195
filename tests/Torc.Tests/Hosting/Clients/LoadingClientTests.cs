using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Torc.Hosting.Clients;
using Torc.Tests.Hosting.Peers;

namespace Torc.Tests.Hosting.Clients;

public sealed class LoadingClientTests
{
    private const string Loading = "-LOADING Torc is loading its data; try again soon\r\n";
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);
    private readonly PipePair _pipes = new();
    private volatile bool _isReady;

    [Fact]
    public async Task Commands_get_LOADING_until_the_node_is_ready_and_takes_over_the_connection()
    {
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Send($"PING\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$20000\r\n{new string('x', 20_000)}\r\nGET ");
        (await Receive(2 * Loading.Length)).ShouldBe(Loading + Loading);
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        await Send("a\r\n");
        (await Receive(Loading.Length)).ShouldBe(Loading, "a command that began during loading is also refused");
        (await running.WaitAsync(MaxWait)).ShouldBeTrue();
        await Send("GET b\r\n");
        ReadResult next = await _pipes.Right.Input.ReadAsync().AsTask().WaitAsync(MaxWait);
        Encoding.ASCII.GetString(next.Buffer.ToArray()).ShouldBe("GET b\r\n");
    }

    /// <summary>
    /// Cluster clients retry a command after CLUSTERDOWN, and ask another node for the topology after LOADING.
    /// </summary>
    [Fact]
    public async Task A_cluster_client_gets_errors_that_make_it_try_another_node()
    {
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady, isClusterClient: true).Run);
        await Send("CLUSTER SLOTS\r\nGET a\r\n");
        (await Receive(Loading.Length)).ShouldBe(Loading);
        (await Receive(13)).ShouldBe("-CLUSTERDOWN ");
        await _pipes.Left.Output.CompleteAsync();
        (await running.WaitAsync(MaxWait)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_memcached_client_gets_one_error_per_request_except_for_noreply_requests()
    {
        string loading = $"SERVER_ERROR {Loading[1..]}";
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady, isMemcached: true).Run);
        await Send("get a b\r\ndelete a noreply\r\nset a 0 0 4\r\nmn");
        (await Receive(loading.Length)).ShouldBe(loading);
        _isReady = true;
        await Send("\r\n\r\n");
        (await Receive(loading.Length)).ShouldBe(loading);
        (await running.WaitAsync(MaxWait)).ShouldBeTrue();
        _pipes.Left.Input.TryRead(out _).ShouldBeFalse();
    }

    [Fact]
    public async Task Malformed_input_closes_the_connection_with_a_protocol_error()
    {
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Send("*1\r\n!PING\r\n");
        (await Receive(23)).ShouldBe("-ERR Protocol error: ex");
        await _pipes.Left.Output.CompleteAsync();
        (await running.WaitAsync(MaxWait)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n")]
    [InlineData("DISCARD", "+OK\r\n")]
    public async Task A_transaction_that_begins_during_loading_is_refused_entirely(string end, string reply)
    {
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        await Send("WATCH from\r\nMULTI\r\nDECRBY from 10\r\n");
        (await Receive((2 * Loading.Length) + 5)).ShouldBe($"{Loading}+OK\r\n{Loading}");
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        await Send("INCRBY to 10\r\n");
        (await Receive(Loading.Length)).ShouldBe(Loading);
        await Send($"{end}\r\n");
        (await Receive(reply.Length)).ShouldBe(reply);
        (await running.WaitAsync(MaxWait)).ShouldBeTrue();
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
        Task<bool> running = Task.Run(new LoadingClient(_pipes.Right, () => _isReady).Run);
        foreach (string command in sent.Split('|'))
        {
            await Send($"{command}\r\n");
            (await Receive(Loading.Length)).ShouldBe(Loading);
        }
        _isReady = true;
        _pipes.Right.Input.CancelPendingRead();
        (await running.WaitAsync(MaxWait)).ShouldBe(isServed);
    }

    private async Task Send(string text) => await _pipes.Left.Output.WriteAsync(Encoding.ASCII.GetBytes(text));

    private async Task<string> Receive(int count)
    {
        ReadResult read = await _pipes.Left.Input.ReadAtLeastAsync(count).AsTask().WaitAsync(MaxWait);
        string text = Encoding.ASCII.GetString(read.Buffer.Slice(0, count).ToArray());
        _pipes.Left.Input.AdvanceTo(read.Buffer.GetPosition(count));
        return text;
    }
}
