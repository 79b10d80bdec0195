using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary><c>torc export --follow</c> to real servers under load.</summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class ServerExportTests
{
    [SystemTheory]
    [InlineData(RedisBuild.Redis8)]
    [InlineData(RedisBuild.Valkey9)]
    public void A_server_stays_equal_after_it_comes_back_empty_and_older(RedisBuild build)
    {
        using var target = new RedisServer(build, Transfer.SourceOptions);
        using RespClient admin = target.Connect();
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=16");
        using var load = new SourceWorkload([cluster[0].Port], seed: 1)
        {
            SkippedOption = build == RedisBuild.Valkey9 ? "IDMP" : null, // Valkey cannot load such a stream
        };
        load.Fill();
        load.Start();
        using TorcProcess export = Transfer.Export(cluster[0], target.Port, "--db=0,1,2");
        admin.Text("FUNCTION", "FLUSH");
        admin.Text("FLUSHALL");
        load.AwaitMore();
        admin.Text("SAVE").ShouldBe("OK");
        load.AwaitMore();
        admin.Text("DEBUG", "RELOAD", "NOSAVE").ShouldBe("OK");
        admin.Call("CLIENT", "KILL", "TYPE", "normal").Integer.ShouldBe(1);
        load.AwaitMore();
        load.Stop();

        Transfer.Run(cluster[0], 0, "export", Transfer.Url(target.Port), "--finish", "--verify");

        Transfer.AwaitExit(export, exitCode: 0).ShouldNotContain("refused");
        ServerContents.ShouldHave(target.Port, ServerContents.Of(cluster[0].Port));
    }

    [SystemFact]
    public void A_second_cluster_stays_equal_but_the_cluster_itself_is_refused()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=16");
        using TorcCluster target = TorcCluster.Start(1, "--storage=memory", "--partitions=8");
        using var load = new SourceWorkload([cluster[0].Port], seed: 2);
        load.Fill();
        Transfer.Run(cluster[0], 1, "export", Transfer.Url(cluster[0].Port), "--follow", "--flush")
            .ShouldContain("a node of the exported cluster");
        load.Start();
        using TorcProcess export = Transfer.Export(cluster[0], target[0].Port, "--db=0,1,2");
        load.AwaitMore();
        load.Stop();

        Transfer.Run(cluster[0], 0, "export", Transfer.Url(target[0].Port), "--finish", "--verify");

        ServerContents.ShouldHave(target[0].Port, ServerContents.Of(cluster[0].Port));
    }
}
