using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Settings;

/// <summary>Tests that a cluster with a converted redis.conf has the defaults of Redis.</summary>
public sealed class ConvertedDefaultsTests(ConvertedDefaultsTests.ConvertedCluster converted)
    : IClassFixture<ConvertedDefaultsTests.ConvertedCluster>
{
    [SystemFact]
    public void A_query_without_a_dialect_uses_dialect_1()
    {
        using RespClient client = converted.Cluster[0].Connect();
        client.Text("FT.CREATE", "shoes", "PREFIX", "1", "shoe:", "SCHEMA", "title", "TEXT").ShouldBe("OK");
        client.Call("HSET", "shoe:1", "title", "blue boots");

        client.Call("FT.SEARCH", "shoes", "-red sandals", "NOCONTENT").Items[0].Integer.ShouldBe(1);
        client.Call("FT.SEARCH", "shoes", "-red sandals", "NOCONTENT", "DIALECT", "2").Items[0].Integer.ShouldBe(0);
    }

    [SystemFact]
    public void A_duplicate_sample_is_refused()
    {
        using RespClient client = converted.Cluster[0].Connect();
        client.Call("TS.ADD", "temp", "1", "20").Integer.ShouldBe(1);

        client.Call("TS.ADD", "temp", "1", "21").Text.ShouldContain("BLOCK");
    }

    [SystemFact]
    public void A_flush_drops_the_indexes()
    {
        using RespClient client = converted.Cluster[0].Connect();
        client.Text("FT.CREATE", "hats", "SCHEMA", "title", "TEXT").ShouldBe("OK");

        client.Text("FLUSHALL").ShouldBe("OK");

        client.Text("FT.CREATE", "hats", "SCHEMA", "title", "TEXT").ShouldBe("OK");
    }

    public sealed class ConvertedCluster : IDisposable
    {
        private readonly TemporaryDirectory _directory = new();
        private TorcCluster? _cluster;

        internal TorcCluster Cluster => _cluster ??= Start();

        public void Dispose()
        {
            _cluster?.Dispose();
            _directory.Dispose();
        }

        private TorcCluster Start()
        {
            string source = _directory.Sub("redis.conf"), target = _directory.Sub("torc.conf");
            File.WriteAllText(source, "appendonly yes\n");
            Tool.Run("dotnet", TorcProcess.Executable, "settings", "--from-redis", source, "--output", target)
                .ShouldSucceed();
            return TorcCluster.Start(3, $"--config={target}", "--partitions=16");
        }
    }
}
