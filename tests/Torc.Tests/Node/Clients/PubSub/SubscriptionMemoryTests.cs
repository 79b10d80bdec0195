using Torc.Node;

namespace Torc.Tests.Node.Clients.PubSub;

public sealed class SubscriptionMemoryTests
{
    private const string Full = "-OOM command not allowed when used memory > 'maxmemory'.";

    [Theory]
    [InlineData("SUBSCRIBE", "UNSUBSCRIBE")]
    [InlineData("PSUBSCRIBE", "PUNSUBSCRIBE")]
    [InlineData("SSUBSCRIBE", "SUNSUBSCRIBE")]
    public void Subscriptions_stay_within_maxmemory(string subscribe, string unsubscribe)
    {
        LoopNode node = new LoopCluster(3, options: new NodeOptions { ProcessBytesMax = 10_000 })[0];
        string first = new('a', 6_000), second = new('b', 6_000);

        node.Call(subscribe, first).ShouldEndWith(":1");
        node.Call(subscribe, second).ShouldBe(Full);
        node.Call(subscribe, first).ShouldEndWith(":1"); // a repeated subscription needs no memory

        node.Call(unsubscribe, first).ShouldEndWith(":0");
        node.Call(subscribe, second).ShouldEndWith(":1");

        node.Call("RESET");
        node.Call(subscribe, first).ShouldEndWith(":1");
    }
}
