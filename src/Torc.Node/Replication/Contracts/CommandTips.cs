namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Redis's command tips, which COMMAND reports so that cluster clients and proxies know where to send a command and how
/// to combine its replies.
/// </summary>
internal static class CommandTips
{
    public static readonly IReadOnlyList<string> Nondeterministic = ["nondeterministic_output"];
    public static readonly IReadOnlyList<string> AnyOrder = ["nondeterministic_output_order"];
    public static readonly IReadOnlyList<string> SumOfKeys = ["request_policy:multi_shard", "response_policy:agg_sum"];
    public static readonly IReadOnlyList<string> EachKey = ["request_policy:multi_shard"];
    public static readonly IReadOnlyList<string> EachKeySucceeds =
        ["request_policy:multi_shard", "response_policy:all_succeeded"];
    public static readonly IReadOnlyList<string> SumOfShards = ["request_policy:all_shards", "response_policy:agg_sum"];
    public static readonly IReadOnlyList<string> AllShardsSucceed =
        ["request_policy:all_shards", "response_policy:all_succeeded"];
    public static readonly IReadOnlyList<string> OneShardSucceeds =
        ["request_policy:all_shards", "response_policy:one_succeeded"];
    public static readonly IReadOnlyList<string> TrueOnAllShards =
        ["request_policy:all_shards", "response_policy:agg_logical_and"];
    public static readonly IReadOnlyList<string> AllNodesSucceed = ["request_policy:all_nodes", "response_policy:all_succeeded"];
    public static readonly IReadOnlyList<string> AllShardsAnyOrder =
        ["request_policy:all_shards", "nondeterministic_output_order"];
    public static readonly IReadOnlyList<string> AllShardsSpecial =
        ["request_policy:all_shards", "response_policy:special", "nondeterministic_output"];
    public static readonly IReadOnlyList<string> Cursor =
        ["nondeterministic_output", "request_policy:special", "response_policy:special"];
    public static readonly IReadOnlyList<string> AllNodesSpecial =
        ["nondeterministic_output", "request_policy:all_nodes", "response_policy:special"];
}
