using Torc.Base;
using Torc.Cli.Terminal;
using Torc.Commands.Restore;
using Torc.Protocols.Resp;

namespace Torc.Cli.Restore;

/// <summary>
/// Verifies a restore. Every replica of every partition computes content checksums (roots) of its own data, which are
/// compared with those of the backup.
/// </summary>
internal sealed class RestoreVerifier(RestoreTarget target, ExpectedChecksums expected, IReadOnlyList<byte> keyspaces, CancellationToken cancelled)
{
    private const int PartitionsAtOnceMax = 8, ShownMax = 8;

    /// <summary>
    /// A lagging replica catches up by itself, so the comparison repeats until this many consecutive rounds have made
    /// no progress.
    /// </summary>
    private const int IdleRoundsMax = 3, PauseMs = 500;

    private readonly SortedDictionary<int, List<string>> _differences = [];
    private ContentRoot _verified;
    private long _replicas;

    /// <summary>
    /// Only keys that outlive a future time, the horizon, are compared, so that none expires while a replica is
    /// reading. This is the minimum time until the horizon.
    /// </summary>
    private long _marginMs = 2_000;

    /// <summary>Runs the comparison and prints the result. Returns true if all replicas match the backup.</summary>
    internal bool Run()
    {
        int[] pending = [.. Enumerable.Range(0, target.Partitions)];
        for (int idle = 0; ; cancelled.WaitHandle.WaitOne(PauseMs))
        {
            using var progress = new ProgressLine("comparing", pending.Length);
            foreach (int[] batch in pending.Chunk(PartitionsAtOnceMax))
            {
                cancelled.ThrowIfCancellationRequested();
                Compare(batch);
                progress.Add(batch.Length);
            }
            idle = _differences.Count < pending.Length ? 0 : idle + 1;
            pending = [.. _differences.Keys];
            if (pending.Length == 0 || idle == IdleRoundsMax)
                break;
        }
        PrintResult();
        return pending.Length == 0;
    }

    private void Compare(int[] partitions)
    {
        long askedMs = target.NowMs, horizonMs = expected.HorizonFrom(askedMs + _marginMs);
        using var commands = new ByteWriter();
        foreach (int partition in partitions)
            commands.Command(["TORC.RESTORE", "ROOTS", $"{partition}", $"{horizonMs}", .. keyspaces.Select(static keyspace => $"{keyspace}")]);
        target.Node.Socket.Send(commands.Written);
        foreach (int partition in partitions)
        {
            RespValue replicas = target.Node.Socket.Read();
            ContentRoot[] roots = [.. keyspaces.Select(keyspace => expected.Of(keyspace, partition, horizonMs))];
            _differences[partition] = replicas.IsError ? [replicas.Text] : [.. replicas.Items.SelectMany(replica => DifferencesOf(replica, roots))];
            if (_differences[partition].Count > 0)
                continue;
            _differences.Remove(partition);
            _verified = roots.Aggregate(_verified, static (sum, root) => sum + root);
            _replicas += replicas.Items.Count;
        }
        _marginMs = Math.Max(_marginMs, 2 * (target.NowMs - askedMs));
    }

    private IEnumerable<string> DifferencesOf(RespValue replica, ContentRoot[] roots)
    {
        (long node, RespValue actual) = (replica.Items[0].Integer, replica.Items[1]);
        if (actual.IsError)
            yield return $"node {node} was not compared: {actual.Text}";
        for (int index = 0; index < roots.Length && !actual.IsError; index++)
        {
            (long keys, string hash) = (actual.Items[2 * index].Integer, actual.Items[(2 * index) + 1].Text);
            if (keys != roots[index].Keys)
                yield return $"node {node} has {CountText.Of(keys, "key")} in database {keyspaces[index]}, but the "
                    + $"backup has {Screen.FormatCount(roots[index].Keys)}";
            else if (hash != roots[index].HashText)
                yield return $"node {node} has different keys or values in database {keyspaces[index]}";
        }
    }

    private void PrintResult()
    {
        if (_differences.Count == 0)
        {
            Console.Out.WriteLine($"Verified: all {CountText.Of(_replicas, "replica")} of "
                + $"{CountText.Of(target.Partitions, "partition")} match the backup: "
                + $"{CountText.Of(_verified.Keys, "key")}, checksum {_verified.HashText}.");
            if (expected.All.Keys > _verified.Keys)
                Console.Out.WriteLine($"Not compared: {CountText.Of(expected.All.Keys - _verified.Keys, "key")} that "
                    + "expired or will expire soon, or that have such a hash field.");
            return;
        }
        Console.Out.WriteLine(
            $"Not verified: {Screen.FormatCount(_differences.Count)} of {CountText.Of(target.Partitions, "partition")}.");
        foreach ((int partition, List<string> differences) in _differences.Take(ShownMax))
            Console.Out.WriteLine($"  partition {partition}: {string.Join("; ", differences)}");
        Console.Out.WriteLine("Possible causes are client writes, eviction, and nodes that are down or catching up. "
            + "Use --check to compare again, or --replace to start over.");
    }
}
