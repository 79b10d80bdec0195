using System.Collections;
using System.Net.Sockets;
using Torc.Platform.Sockets;
using Torc.Tests.Architecture;

namespace Torc.Tests.Platform.Sockets;

public sealed class SocketSelectTests
{
    private readonly List<TimeSpan> _timeouts = [];

    [Fact]
    public void An_interrupted_wait_resumes_and_reports_only_the_ready_sockets()
    {
        SocketWakeUp quiet = SocketWakeUp.Open(), signaled = SocketWakeUp.Open();
        signaled.Set();
        List<Socket> readable = [quiet.Receiver, signaled.Receiver];

        SocketSelect.Wait(readable, null, null, Timeout.InfiniteTimeSpan, InterruptTwice);

        readable.ShouldBe([signaled.Receiver]);
        _timeouts.ShouldBe(Enumerable.Repeat(Timeout.InfiniteTimeSpan, 3));
    }

    [Fact]
    public void Interruptions_do_not_extend_the_timeout()
    {
        List<Socket> readable = [SocketWakeUp.Open().Receiver];

        SocketSelect.Wait(readable, null, null, TimeSpan.FromTicks(1), InterruptTwice);

        readable.ShouldBeEmpty();
        _timeouts[^1].ShouldBe(TimeSpan.Zero);
    }

    [Fact]
    public void Other_errors_end_the_wait() => Should.Throw<SocketException>(() => SocketSelect.Wait(
        null, null, null, TimeSpan.Zero, static (_, _, _, _) => throw new SocketException((int)SocketError.NotSocket)));

    [Fact]
    public void No_other_code_calls_select() => Repository.CodeFiles
        .Where(static path => path.StartsWith("src/", StringComparison.Ordinal)
            && CodeText.Blank(Repository.Read(path)).Contains("Socket.Select", StringComparison.Ordinal))
        .ShouldBe(["src/Torc.Platform/Sockets/SocketSelect.cs"]);

    private void InterruptTwice(IList? readable, IList? writable, IList? failed, TimeSpan timeout)
    {
        _timeouts.Add(timeout);
        if (_timeouts.Count <= 2)
            throw new SocketException((int)SocketError.Interrupted);
        Socket.Select(readable, writable, failed, timeout);
    }
}
