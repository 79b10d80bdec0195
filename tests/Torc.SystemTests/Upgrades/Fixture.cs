using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// An archive of <c>tests/fixtures</c>, unpacked: data directories that a released version wrote, and the replies that
/// it gave.
/// </summary>
internal sealed class Fixture : IDisposable
{
    private static readonly string Folder = Checkout.Sub("tests/fixtures");
    private readonly TemporaryDirectory _root = new();

    internal Fixture(string name)
    {
        Tool.Run("tar", "--extract", "--file", Path.Combine(Folder, $"{name}.tar.xz"), "--directory", _root.Path)
            .ShouldSucceed();
        Expected = JsonElement.Parse(File.ReadAllText(Sub("expected.json")));
    }

    internal JsonElement Expected { get; }

    /// <summary>Returns the full path of an entry in the unpacked archive.</summary>
    internal string Sub(string path) => _root.Sub(path);

    /// <summary>
    /// Returns the number of shards in a data directory. With this count, a node opens the old logs without resharding
    /// them, whatever the machine's CPU count.
    /// </summary>
    internal int ShardsOf(string directory) => Directory.GetDirectories(Sub(directory), "shard-*").Length;

    /// <summary>Starts the current build on the directories <c>node-0</c> to <c>node-2</c> of a folder.</summary>
    internal TorcCluster StartCluster(string folder, int? shards = null)
    {
        string[] flags = [.. Expected.GetProperty("flags").EnumerateArray().Select(static flag => flag.GetString()!)];
        string nameFile = Sub($"{folder}/cluster-name");
        string[] options =
        [
            $"--segment-bytes={flags[Array.IndexOf(flags, "--segment-bytes") + 1]}",
            $"--shards={shards ?? ShardsOf($"{folder}/node-0")}",
            .. File.Exists(nameFile) ? [$"--cluster-name={File.ReadAllText(nameFile).Trim()}"] : (string[])[],
        ];
        TorcCluster cluster = TorcCluster.Prepare(3, static id => [$"--rack=rack{id + 1}"], options);
        foreach (TorcNode node in cluster.Nodes)
            DirectoryCopy.Make(Sub($"{folder}/node-{node.Id}"), node.Directory);
        return TorcCluster.StartPrepared(cluster);
    }

    public void Dispose() => _root.Dispose();
}
