using System.Buffers.Binary;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Kills;

/// <summary>Tests the journal through which the shards of a real node share their syncs.</summary>
public sealed class SharedSyncTests
{
    private const int Rounds = 100, KeysPerRound = 32, FirstEntryOffset = 4096, EntryHeaderBytes = 28;

    [SystemTheory]
    [InlineData(4)]
    [InlineData(3)]
    public void Writes_survive_although_only_the_journal_has_them(int shardsAfterRestart)
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--shards=4", "--event-loops=1");
        WriteAndKill(cluster[0]);

        EraseJournaledBytes(cluster[0].Directory).ShouldBeGreaterThan(Rounds / 4);
        cluster[0].SetOption("shards", shardsAfterRestart);
        cluster[0].Restart();

        using RespClient client = cluster[0].Connect();
        for (int key = 0; key < Rounds * KeysPerRound; key++)
            client.Text("GET", $"key{key}").ShouldBe($"value{key}");
    }

    [SystemFact]
    public void The_journal_stays_empty_while_an_older_version_could_open_the_directory()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--shards=4", "--event-loops=1", "--level-max=9");

        WriteAndKill(cluster[0]);

        EraseJournaledBytes(cluster[0].Directory).ShouldBe(0);
    }

    [SystemFact]
    public void A_clean_stop_deletes_the_journal()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--shards=4", "--event-loops=1");
        string journal = Path.Combine(cluster[0].Directory, "JOURNAL");
        Write(cluster[0]);
        File.Exists(journal).ShouldBeTrue();

        cluster[0].StopCleanly();

        File.Exists(journal).ShouldBeFalse();
    }

    private static void WriteAndKill(TorcNode node)
    {
        Write(node);
        node.Kill();
    }

    private static void Write(TorcNode node)
    {
        using RespClient client = node.Connect();
        for (int key = 0; key < Rounds * KeysPerRound; key += KeysPerRound)
        {
            for (int next = key; next < key + KeysPerRound; next++)
                client.Append("SET", $"key{next}", $"value{next}");
            client.Flush();
            for (int reply = 0; reply < KeysPerRound; reply++)
                RespClient.TextOf(client.ReadReply()).ShouldBe("OK");
        }
    }

    /// <summary>Zeroes the ranges of the segments that a power loss could drop, and returns their number.</summary>
    private static int EraseJournaledBytes(string directory)
    {
        ReadOnlySpan<byte> rest = File.ReadAllBytes(Path.Combine(directory, "JOURNAL")).AsSpan(FirstEntryOffset);
        int entries = 0;
        for (; BinaryPrimitives.ReadInt32LittleEndian(rest[4..]) is > 0 and int length; entries++)
        {
            string shard = $"shard-{BinaryPrimitives.ReadInt32LittleEndian(rest[8..]):00}";
            string segment = $"segment-{BinaryPrimitives.ReadInt64LittleEndian(rest[16..]):x16}.torc";
            using FileStream file = File.OpenWrite(Path.Combine(directory, shard, segment));
            file.Position = BinaryPrimitives.ReadInt32LittleEndian(rest[12..]);
            file.Write(new byte[length]);
            rest = rest[(EntryHeaderBytes + length)..];
        }
        return entries;
    }
}
