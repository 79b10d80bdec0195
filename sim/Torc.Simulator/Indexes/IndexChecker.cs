using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Protocols.Resp;
using Torc.Search.Documents;
using Torc.Search.Indexing;
using Torc.Search.Requests;
using Torc.Search.Running;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Indexes;

/// <summary>
/// Checks invariant 17: on every replica, each index has exactly one entry for each row that it covers, the entry has
/// the row's version, and a query for the row's values finds it.
/// </summary>
internal static class IndexChecker
{
    private const int Invariant = 17;

    /// <param name="Key">The key of a hash.</param>
    /// <param name="Digest">The digest of the hash's row.</param>
    /// <param name="Number">
    /// The write number in field "n", or null if the hash is not a workload document or is stored in chunks.
    /// </param>
    private sealed record Row(byte[] Key, ulong Digest, long? Number);

    /// <summary>Returns whether the machine's indexes have no background work left.</summary>
    public static bool IsIdle(SimulatedMachine machine) => machine.Host is { } host && host.Shards.All(static shard => shard.Shard.Indexes.IsUpToDate);

    public static IEnumerable<Violation> Check(SimulatedMachine machine)
    {
        NodeHost host = machine.Host!;
        foreach (ShardHost shard in host.Shards)
        {
            List<Row> rows = [];
            List<ReplicaTree> read = [];
            List<(int, int)> leftovers = [];
            new ReplicaContents(host.Node.Identity.Self.Id, [], read, leftovers) { OnRow = (ReadOnlySpan<byte> key, in RowView row) => AddRow(rows, key, row) }
                .Collect(shard.Shard, machine.Disks[shard.Shard.Index], host.Node);
            if (shard.Shard.Indexes.All.Count != host.Node.Indexes.Count)
                yield return new Violation(Invariant, $"machine {machine.Id} has {shard.Shard.Indexes.All.Count} "
                    + $"of {host.Node.Indexes.Count} indexes in shard {shard.Shard.Index}");
            foreach (ShardIndex index in shard.Shard.Indexes.All)
            {
                foreach (string problem in Differences(index.Part, rows,
                    hasAllRows: leftovers.Count == 0 && read.TrueForAll(static tree => tree.WereRead),
                    host.Node.View.Map!))
                    yield return new Violation(Invariant, $"index {index.Part.Definition.Name} of machine {machine.Id} {problem}");
            }
        }
    }

    private static void AddRow(List<Row> rows, ReadOnlySpan<byte> key, in RowView row)
    {
        if (row.Kind != RowKind.Hash || row.LacksValue)
            return;
        ElementReader fields = row.IsLoaded && key.StartsWith(Encoding.ASCII.GetBytes(IndexClient.Prefix)) ? new ElementReader(row, 0) : default;
        rows.Add(new Row(key.ToArray(), row.Digest, fields.MoveTo("n"u8) ? long.Parse(fields.Value, CultureInfo.InvariantCulture) : null));
    }

    private static IEnumerable<string> Differences(IndexPart part, List<Row> rows, bool hasAllRows, ClusterMap map)
    {
        List<Row> covered = rows.FindAll(row => part.Definition.Covers(row.Key));
        foreach (Row row in covered)
        {
            if (!part.TryFind(row.Key, out DocumentVersion version))
                yield return $"lacks {Encoding.UTF8.GetString(row.Key)}";
            else if (version.Low != row.Digest)
                yield return $"has another version of {Encoding.UTF8.GetString(row.Key)} than its row";
            else if (row.Number is { } number && part.Definition.Name is IndexClient.StableIndex or IndexClient.TransientIndex && !Finds(part, row.Key, number, map))
                yield return $"does not find {Encoding.UTF8.GetString(row.Key)} by write {number}";
        }
        if (hasAllRows && part.Count > covered.Count)
            yield return $"has {part.Count} entries for {covered.Count} rows";
    }

    private static bool Finds(IndexPart part, byte[] key, long number, ClusterMap map)
    {
        using var command = new CommandBuffer();
        foreach (string argument in (string[])["FT.SEARCH", part.Definition.Name, $"@n:[{number} {number}] @group:{{g{number % IndexClient.Groups}}}"])
            command.Add(Encoding.ASCII.GetBytes(argument));
        if (!SearchQuery.TryParse(part.Definition, command, SearchLimits.Default, out IndexQuery? request, out string? error))
            throw new InvariantException(error);
        var partitions = new PartitionSet();
        partitions.Add(map.PartitionOf(Slots.Of(key)));
        QueryRun run = new KeysQuery(request.Query).Start(part, new RunScope(partitions, NowMs: 1, SearchLimits.Default));
        StepOutcome outcome;
        do
            outcome = run.Step(new NoRows());
        while (outcome == StepOutcome.More);
        return outcome == StepOutcome.Done && ((KeysPartial)run.Result).Keys is [var only] && only.Key.AsSpan().SequenceEqual(key);
    }

    private sealed class NoRows : IDocumentSource
    {
        public DocumentRead Read(ReadOnlySpan<byte> key, out Document document) => throw new InvariantException("a key-only query must not read rows");
    }
}
