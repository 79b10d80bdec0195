using System.Buffers.Binary;
using System.Security.Cryptography;
using Torc.Base;
using Torc.Cli.Terminal;
using Torc.Platform.Data;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Tests that a node rejects an unusable data directory with a one-line error, and leaves it unchanged.
/// </summary>
public sealed class DataDirectoryTests
{
    private const string SmallSegments = "--segment-bytes=1mb";
    private const int FormatOffset = 8;
    private const uint FutureFormat = 99;

    [SystemFact]
    public void A_second_node_refuses_a_directory_in_use_without_disturbing_the_first()
    {
        using var root = new TemporaryDirectory();
        using TorcNode first = Node(root.Sub("data"));
        first.Restart();
        using RespClient client = first.Connect();
        client.Text("SET", "k", "v").ShouldBe("OK");

        using TorcNode second = Node(root.Sub("data"));
        StartupError(second).ShouldContain(
            PortableMode.IsOn ? "in use by another process" : $"in use by process {first.Process.Id}");

        client.Text("GET", "k").ShouldBe("v");
        client.Text("SET", "k", "w").ShouldBe("OK");
    }

    [SystemFact]
    public void The_directory_of_another_cluster_is_refused_and_untouched()
    {
        using var root = new TemporaryDirectory();
        using TorcNode owner = Node(root.Sub("data"));
        WriteSomething(owner);
        string before = Fingerprint(root.Path);

        int port = FreePorts.Take(TorcCluster.PortsPerNode);
        using TorcNode other = new(0, port, root.Sub("data"), [$"--first-nodes=127.0.0.1:{port + 1},127.0.0.1:{port + 2}"]);
        StartupError(other).ShouldContain("belongs to another cluster");

        Fingerprint(root.Path).ShouldBe(before);
        owner.Restart();
        using RespClient client = owner.Connect();
        client.Text("GET", "k").ShouldBe("v");
    }

    [SystemFact]
    public void An_identity_of_another_format_is_refused_and_untouched()
    {
        using var root = new TemporaryDirectory();
        using TorcNode node = Node(root.Sub("data"));
        WriteSomething(node);
        string file = Path.Combine(root.Sub("data"), IdentityFile.FileName);
        byte[] identity = File.ReadAllBytes(file);
        BinaryPrimitives.WriteUInt32LittleEndian(identity.AsSpan(FormatOffset), FutureFormat);
        BinaryPrimitives.WriteUInt32LittleEndian(identity.AsSpan(identity.Length - sizeof(uint)),
            Crc32C.Compute(identity.AsSpan(0, identity.Length - sizeof(uint))));
        File.WriteAllBytes(file, identity);
        string before = Fingerprint(root.Path);

        StartupError(node).ShouldContain($"format {FutureFormat}");

        Fingerprint(root.Path).ShouldBe(before);
    }

    [SystemFact]
    public void A_member_does_not_start_until_its_deleted_vote_file_is_restored()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        TorcNode node = cluster[1];
        // The vote file stores the node's Paxos promises about cluster membership, which it must never forget.
        string file = Path.Combine(node.Directory, VoteFile.FileName);
        node.StopCleanly();
        byte[] vote = File.ReadAllBytes(file);
        File.Delete(file);

        StartupError(node).ShouldContain($"{file} is missing");

        File.WriteAllBytes(file, vote);
        node.Restart();
    }

    [SystemFact]
    public void A_segment_of_another_format_is_refused_and_untouched()
    {
        const int headerBytes = 64, checksumOffset = 12;
        using var root = new TemporaryDirectory();
        using TorcNode node = Node(root.Sub("data"));
        WriteSomething(node);
        string file = Directory.GetFiles(Path.Combine(root.Sub("data"), "shard-00"), "segment-*.torc").Order(StringComparer.Ordinal).First();
        byte[] bytes = File.ReadAllBytes(file);
        Span<byte> header = bytes.AsSpan(0, headerBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(header[FormatOffset..], FutureFormat);
        uint checksum = Crc32C.Compute(header[(checksumOffset + sizeof(uint))..], Crc32C.Compute(header[..checksumOffset]));
        BinaryPrimitives.WriteUInt32LittleEndian(header[checksumOffset..], checksum);
        File.WriteAllBytes(file, bytes);
        string before = Fingerprint(Path.Combine(root.Sub("data"), "shard-00"));

        StartupError(node).ShouldContain("format");

        Fingerprint(Path.Combine(root.Sub("data"), "shard-00")).ShouldBe(before);
    }

    [SystemFact]
    public void A_directory_with_somebody_elses_files_is_refused_and_untouched()
    {
        using var root = new TemporaryDirectory();
        File.WriteAllText(root.Sub("thesis.txt"), "three years of work");
        string before = Fingerprint(root.Path);

        using TorcNode node = Node(root.Path);
        StartupError(node).ShouldContain("thesis.txt");

        Fingerprint(root.Path).ShouldBe(before);
    }

    private static TorcNode Node(string directory) => new(0, FreePorts.Take(TorcCluster.PortsPerNode), directory, [SmallSegments, "--shards=1"]);

    private static void WriteSomething(TorcNode node)
    {
        node.Restart();
        using (RespClient client = node.Connect())
            client.Text("SET", "k", "v").ShouldBe("OK");
        node.StopCleanly();
    }

    /// <summary>Starts a node that must fail to start, and returns its one-line error.</summary>
    private static string StartupError(TorcNode node)
    {
        node.Start();
        node.Process.WaitForExit().ShouldBe(ExitCode.BadDataDirectory, node.Process.Errors);
        string[] lines = [.. node.Process.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(static line => line.StartsWith("torc:", StringComparison.Ordinal))];
        lines.Length.ShouldBe(1, node.Process.Errors);
        node.Process.Errors.ShouldNotContain("   at ", Case.Sensitive);
        return lines[0];
    }

    /// <summary>
    /// Returns the names and hashes of all files except LOCK, in which every attempt to start records its process ID.
    /// </summary>
    private static string Fingerprint(string directory) => string.Join('\n', Directory.GetFiles(directory, "*", SearchOption.AllDirectories)
        .Where(static file => Path.GetFileName(file) != "LOCK")
        .Order(StringComparer.Ordinal)
        .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"));
}
