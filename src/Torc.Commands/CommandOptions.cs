using Torc.Commands.Json.Fragments;
using Torc.Commands.Search.Indexes;
using Torc.Commands.TimeSeries.Samples;
using Torc.Core.Rows.Streams;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands;

/// <summary>The tunables of the command families; set them as <see cref="NodeOptions.Families"/>.</summary>
public sealed record CommandOptions : IFamilyOptions
{
    public static CommandOptions Default { get; } = new();

    /// <summary>The version that INFO, HELLO and scripts report, or null to follow the cluster level.</summary>
    public RedisRelease? ReportedRelease { get; init; }

    public IndexOptions Search { get; init; } = new();

    /// <summary>The limits of one run of a script or a function.</summary>
    public ScriptLimits Scripts { get; init; } = new();

    /// <summary>The time after which a script makes the node answer BUSY, or 0 for never.</summary>
    public int BusyThresholdMs { get; init; }

    /// <summary>The size above which a HyperLogLog changes to the dense encoding.</summary>
    public int SparseHyperLogLogBytesMax { get; init; } = 3_000;

    /// <summary>The most entries in a block of a stream, or 0 to limit only its bytes.</summary>
    public int StreamBlockEntriesMax { get; init; } = 100;

    /// <summary>The most pending entries that a group keeps inline, where every command decodes them.</summary>
    public int InlinePendingMax { get; init; } = 256;

    /// <summary>The sizes by which JSON documents are split.</summary>
    public FragmentShape JsonFragments { get; init; } = new();

    /// <summary>The limits that a stream gets when it first uses idempotency.</summary>
    public IdempotencyHeader StreamIdempotency { get; init; } = IdempotencyHeader.Default;

    /// <summary>The policy of a time series that is created without DUPLICATE_POLICY.</summary>
    public DuplicatePolicy SeriesDuplicatePolicy { get; init; } = DuplicatePolicy.Last;

    /// <summary>Whether RESTORE refuses a payload whose RDB version is unknown.</summary>
    public bool RefusesUnknownRdbVersions { get; init; }
}
