using Torc.Tests.Node;

namespace Torc.Tests.Commands;

public sealed class SaveCommandTests
{
    [Fact]
    public void Without_a_destination_a_script_that_waits_for_lastsave_to_change_ends()
    {
        var host = new TestHost { Storage = new TestHost().Storage with { Mode = "log" } };
        var cluster = new LoopCluster(1, nodeHost: host);
        string before = cluster[0].Call("LASTSAVE");

        cluster[0].CallPipelined("BGSAVE", "SAVE").ShouldBe("+Background saving started +OK");
        cluster.Elapse(1_000);

        cluster[0].Call("LASTSAVE").ShouldNotBe(before);
    }
}
