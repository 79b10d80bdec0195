using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Backups;

/// <summary>Test helpers that send TORC.BACKUP commands as an ordinary Redis client.</summary>
internal static class BackupClient
{
    internal static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Options for fast tests: small segments, which compaction removes during a test, and frequent polling of the
    /// backup destination.
    /// </summary>
    internal static string[] FastOptions { get; } =
        ["--backup-archive-interval-ms=100", "--segment-bytes=1mb", "--shards=2", "--partitions=16"];

    internal static RespValue Backup(this TorcNode node, params string[] words)
    {
        using RespClient client = node.Connect();
        RespValue reply = client.Call(["TORC.BACKUP", .. words]);
        reply.IsError.ShouldBeFalse(reply.Text);
        return reply;
    }

    internal static RespValue Status(this TorcNode node, string name) => node.Backup("STATUS")[name]!;

    internal static RespValue BackupInfo(this TorcNode node, string id) => node.Backup("LIST", id).Items[0];

    /// <summary>Waits for a backup to end, and returns its entry in the backup list.</summary>
    internal static RespValue Await(this TorcNode node, string id)
    {
        node.Until($"the end of backup {id}", () => node.BackupInfo(id)["ended_ms"]!.Integer > 0);
        return node.BackupInfo(id);
    }

    internal static void Until(this TorcNode node, string what, Func<bool> condition) =>
        Wait.Until(what, condition, WaitTimeout, () => node.Process.Errors);

    internal static void Set(this TorcNode node, string setting, string value)
    {
        using RespClient client = node.Connect();
        client.Text("CONFIG", "SET", setting, value).ShouldBe("OK");
    }

    /// <summary>Empties the node's cluster, runs <c>torc restore</c>, and verifies the keys.</summary>
    internal static void RestoreAndCheck(this TorcNode node, string[] source, params KnownKeys[] keys)
    {
        using RespClient client = node.Connect();
        client.Text("FLUSHALL").ShouldBe("OK");
        Tool.Run("dotnet", [TorcProcess.Executable, "restore", .. source, $"--node=127.0.0.1:{node.Port}"]).ShouldSucceed();
        foreach (KnownKeys known in keys)
            known.Check(node);
        client.Call("DBSIZE").Integer.ShouldBe(keys.Sum(static known => known.Count));
    }
}
