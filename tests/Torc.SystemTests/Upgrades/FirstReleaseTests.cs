using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Tests that data written by the first release (commit c23edd0) is still fully readable. The archive has the data
/// directories of a single node and of a three-node cluster whose last node was killed. Each has 200 keys, which were
/// then overwritten, deleted or otherwise changed according to the last digit of their number.
/// </summary>
public sealed class FirstReleaseTests
{
    private const int Keys = 200;
    private const long ExpiryMs = 4_102_444_800_000;
    private static readonly string Archive = Path.Combine(AppContext.BaseDirectory, "testdata", "c23edd0.tar.gz");

    [SystemTheory]
    [InlineData("alone")]
    [InlineData("three-0", "three-1", "three-2")]
    public void All_data_from_the_first_release_is_readable(params string[] directories)
    {
        using var root = new TemporaryDirectory();
        using (var unpacked = new GZipStream(File.OpenRead(Archive), CompressionMode.Decompress))
            TarFile.ExtractToDirectory(unpacked, root.Path, overwriteFiles: false);
        int[] ports = [.. directories.Select(static _ => FreePorts.Take(TorcCluster.PortsPerNode))];
        string firstNodes = $"--first-nodes={string.Join(',', ports.Select(
            static port => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port + 1}")))}";
        TorcNode[] nodes = [.. directories.Select((directory, id) => new TorcNode(id, ports[id], root.Sub(directory), [firstNodes]))];
        try
        {
            Array.ForEach(nodes, static node => node.Start());
            Array.ForEach(nodes, static node => node.WaitUntilReady());
            foreach (TorcNode node in nodes)
                Check(node);
        }
        finally
        {
            Array.ForEach(nodes, static node => node.Dispose());
        }
    }

    private static void Check(TorcNode node)
    {
        using RespClient client = node.Connect();
        for (int key = 0; key < Keys; key++)
        {
            string name = $"key:{key}";
            client.Text("GET", name).ShouldBe(ValueOf(key), name);
            client.Text("PEXPIRETIME", name).ShouldBe(ValueOf(key) is null ? "-2" : key % 10 == 3 ? $"{ExpiryMs + key}" : "-1", name);
        }
        client.Text("SELECT", "1").ShouldBe("OK");
        client.Text("GET", "other").ShouldBe("database");
        client.Text("SET", "later", "written").ShouldBe("OK");
    }

    private static string? ValueOf(int key) => (key % 10) switch
    {
        1 => $"again-{key}",
        2 or 4 => null, // 2 was deleted, and 4 has expired.
        5 => $"value-{key}{new string('+', 300)}",
        6 => $"{key + 1_000}",
        _ => $"value-{key}",
    };
}
