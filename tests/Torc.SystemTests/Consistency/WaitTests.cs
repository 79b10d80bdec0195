using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

public sealed class WaitTests
{
    [SystemFact]
    public void WAIT_and_WAITAOF_wait_for_the_replicas()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--durability=os");
        using RespClient client = cluster[0].Connect();
        client.Text("SET", "first", "1").ShouldBe("OK");
        client.Text("WAIT", "2", "0").ShouldBe("2");
        client.Call("WAITAOF", "1", "2", "0").Items.Select(static count => count.Integer).ShouldBe([1, 2]);

        cluster[2].Kill();
        for (int key = 0; key < 200; key++)
            client.Text("SET", $"k{key}", "v").ShouldBe("OK");
        client.Text("WAIT", "2", "200").ShouldBe("1");
        client.Append("WAIT", "2", "0");
        client.Flush();
        cluster[2].Start();
        client.ReadReply().Integer.ShouldBe(2);

        cluster[0].Kill();
        cluster[1].Kill();
        using RespClient last = cluster[2].Connect();
        last.Text("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("OK");
        last.Text(["EXISTS", .. Enumerable.Range(0, 200).Select(static key => $"k{key}")]).ShouldBe("200");
    }
}
