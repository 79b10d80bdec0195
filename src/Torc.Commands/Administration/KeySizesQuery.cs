using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;

namespace Torc.Commands.Administration;

/// <summary>
/// Computes <c>INFO keysizes</c> by scanning one replica of each partition. Redis instead updates the histograms with
/// every write, which would slow down all writes for a section that few users read.
/// </summary>
internal sealed class KeySizesQuery
{
    private readonly KeySizes _sizes = new();
    private readonly PlanContext _context;
    private readonly ScatterGatherQuery? _query; // null if an older node may not support the query

    public KeySizesQuery(PlanContext context)
    {
        _context = context;
        if (context.Session.View.Map is not { Level: >= ClusterLevel.Redis8 })
            return;
        var options = new GatherOptions(context.Session.Node.Options.MapReduceTimeoutMs)
        {
            Level = ConsistencyLevel.One,
            Partitions = context.Session.IsClusterClient ? [.. context.Partitions] : null,
            TimeoutHint = "mapreduce-timeout-ms",
        };
        _query = new ScatterGatherQuery(context, options, (_, partial) => _sizes.Merge(partial.Span));
    }

    public bool IsOver => _query?.IsFinished ?? true;

    public void Start() => _query?.Start();

    public void OnReply(int part, ReadOnlySpan<byte> reply) => _query?.OnReply(part, reply);

    public void Cancel() => _query?.Cancel();

    /// <summary>Appends the section's lines. INFO never fails, so an error becomes a line too.</summary>
    public void AppendLines(StringBuilder text)
    {
        string? error = _query is null
            ? $"ERR this section requires cluster level {ClusterLevel.Redis8}"
            : _query.Error;
        if (error is not null)
        {
            InfoSections.Line(text, "torc_keysizes_error", error);
            return;
        }
        int databases = _context.Session.IsClusterClient ? 1 : KeyspaceSettings.UserKeyspacesMax;
        for (byte database = 0; database < databases; database++)
            _sizes.AppendLines(text, database, _context.Databases.StorageIdOf(database));
    }
}
