using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Corrupts bytes in one node's log. The node must start and report the damage, and no read on any node may return a
/// wrong value or nil.
/// </summary>
public sealed class DamagedSegmentTests
{
    private const int SegmentBytes = 1 << 20;
    private const int FlippedBytes = 64;

    [SystemTheory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public void Corrupt_sealed_and_active_segments_on_one_node_do_not_affect_reads(bool stopCleanly, bool deleteHintFiles)
    {
        using TorcCluster cluster = TorcCluster.Start(3, $"--segment-bytes={SegmentBytes}", "--shards=1");
        var keys = new KnownKeys("damaged", 5_000, 1_000);
        keys.Write(cluster[0]);
        TorcNode node = cluster[1];
        if (stopCleanly)
            node.StopCleanly();
        else
            node.Kill();
        string[] segments = Segments(node);
        segments.Length.ShouldBeGreaterThan(3);
        string sealedSegment = segments[1], activeSegment = segments[^1];
        Flip(sealedSegment, UsedBytes(sealedSegment) / 4);
        Flip(sealedSegment, UsedBytes(sealedSegment) / 2);
        Flip(activeSegment, UsedBytes(activeSegment) / 2);

        if (deleteHintFiles)
            DeleteHintFiles(node);
        foreach (string segment in new[] { sealedSegment, activeSegment })
            Inspect(segment).ShouldMatch(@"\d+ problems");
        node.Restart();
        foreach (TorcNode reader in cluster.Nodes)
            keys.Check(reader);

        // For a sealed segment, startup reads only the hint (index) file, so damaged records are reported when they are
        // first read.
        string[] expected = deleteHintFiles
            ? [$"{Path.GetFileName(sealedSegment)} at ", $"{Path.GetFileName(activeSegment)} at "]
            : ["damage"];
        foreach (string line in expected)
            Wait.UntilHolds(() => node.Process.Errors.ShouldContain(line, Case.Sensitive, node.Process.Errors));

        // The damaged node recovers its data: quorum reads find every key while each other node is down in turn.
        Wait.UntilHolds(() => node.Get("/v1/node").ShouldContain("\"incompletePartitions\": 0"));
        foreach (TorcNode other in new[] { cluster[0], cluster[2] })
        {
            other.Kill();
            keys.Check(node);
            other.Restart();
        }
    }

    private static string[] Segments(TorcNode node) =>
        [.. Directory.GetFiles(Path.Combine(node.Directory, "shard-00"), "segment-*.torc")
            .Where(static file => UsedBytes(file) > SegmentBytes / 20).Order(StringComparer.Ordinal)];

    /// <summary>Returns the file's length without trailing zeros.</summary>
    private static int UsedBytes(string file) => File.ReadAllBytes(file).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;

    private static void Flip(string file, int offset)
    {
        byte[] bytes = File.ReadAllBytes(file);
        for (int index = offset; index < offset + FlippedBytes; index++)
            bytes[index] ^= 0xFF;
        File.WriteAllBytes(file, bytes);
    }

    private static void DeleteHintFiles(TorcNode node)
    {
        foreach (string hint in Directory.GetFiles(Path.Combine(node.Directory, "shard-00"), "hint-*.torc"))
            File.Delete(hint);
    }

    private static string Inspect(string file)
    {
        using TorcProcess inspect = TorcProcess.Start("inspect", file);
        inspect.WaitForExit().ShouldNotBe(0, "inspecting a damaged file must fail");
        return inspect.Output + inspect.Errors;
    }
}
