using System.Net.Sockets;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

public sealed class WakeUpTests
{
    [Fact]
    public async Task A_signal_ends_one_wait_of_the_portable_event()
    {
        var wakeUp = SocketWakeUp.Open();
        wakeUp.Clear();
        Task waiting = Task.Run(() => wakeUp.Wait(Timeout.Infinite), TestContext.Current.CancellationToken);
        wakeUp.Set();
        await waiting.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        wakeUp.Receiver.Poll(0, SelectMode.SelectRead).ShouldBeFalse();
    }
}
