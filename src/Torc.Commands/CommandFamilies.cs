using Torc.Commands.Administration;
using Torc.Commands.Arrays;
using Torc.Commands.Autoscaling;
using Torc.Commands.Backups;
using Torc.Commands.BloomFilters;
using Torc.Commands.Cluster;
using Torc.Commands.Collections;
using Torc.Commands.ConflictPolicies;
using Torc.Commands.Connection;
using Torc.Commands.Dumps;
using Torc.Commands.Feeds;
using Torc.Commands.Geospatial;
using Torc.Commands.Hashes;
using Torc.Commands.HotKeys;
using Torc.Commands.HyperLogLogs;
using Torc.Commands.Json;
using Torc.Commands.Keys;
using Torc.Commands.Lists;
using Torc.Commands.MapReduce;
using Torc.Commands.Memcached;
using Torc.Commands.Migration;
using Torc.Commands.PrefixIndexes;
using Torc.Commands.PrefixWatches;
using Torc.Commands.PubSub;
using Torc.Commands.Restore;
using Torc.Commands.Scripts;
using Torc.Commands.Search;
using Torc.Commands.Search.Indexes;
using Torc.Commands.Sets;
using Torc.Commands.Sketches.CountMin;
using Torc.Commands.Sketches.CuckooFilters;
using Torc.Commands.Sketches.TDigests;
using Torc.Commands.Sketches.TopK;
using Torc.Commands.SortedSets;
using Torc.Commands.Sorting;
using Torc.Commands.Sql;
using Torc.Commands.Streams;
using Torc.Commands.Strings;
using Torc.Commands.Strings.Bits;
using Torc.Commands.Suggestions;
using Torc.Commands.TimeSeries;
using Torc.Commands.Users;
using Torc.Commands.VectorSets;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Commands;

/// <summary>Lists every command family. To add a command, write its spec and add one line here.</summary>
public static class CommandFamilies
{
    /// <summary>Builds the table of all commands. One table can serve every node of a process.</summary>
    public static CommandTable CreateTable() => new(
    [
        new(Stateless),
        new(CaptureCommands.Specs) { ChangeFormat = new ChangeFormat() },
        new([.. ScriptCommands.Specs, .. FunctionCommands.Specs]) { CreateState = static _ => new ScriptCache() },
        new(SearchCommands.Specs)
        {
            CreateState = static node => new NodeIndexes(node),
            CreateObserver = static shard => new ShardIndexes(shard),
        },
        new([WatchCommand.Spec, .. SeriesCommands.Specs])
        {
            CreateState = static _ => new WatchSnapshots(),
            CreateObserver = static shard => new ShardPrefixIndexes(shard),
        },
        new(MapReduceCommands.Specs) { CreateState = static _ => new MapReduceTable() },
        new(AutoscaleCommands.Specs) { CreateState = static node => new Autoscaler(node) },
    ]);

    /// <summary>The commands that keep no state of their own.</summary>
    private static IEnumerable<CommandSpec> Stateless =>
    [
        .. InternalCommands.Specs,
        .. HoldCommands.Specs,
        CommitKeyCommand.Spec,
        CommitBatchCommand.Spec,
        TaskCommand.Spec,
        .. TransactionCommands.Specs,
        .. GetCommands.Specs,
        .. SetCommands.Specs,
        .. EditCommands.Specs,
        .. CounterCommands.Specs,
        .. MultiStringCommands.Specs,
        .. SetTogetherCommands.Specs,
        .. DigestCommands.Specs,
        .. SiblingCommands.Specs,
        ConflictsPlan.Spec,
        LostValuePlan.Spec,
        .. ItemCommands.Specs,
        .. LongestCommonSubsequence.Specs,
        .. BitCommands.Specs,
        .. BitCombinationCommand.Specs,
        .. BitfieldCommands.Specs,
        .. HyperLogLogCommands.Specs,
        .. PfDebugCommand.Specs,
        .. SelfTestCommand.Specs,
        .. HashCommands.Specs,
        .. FieldExpiryCommands.Specs,
        .. FieldValueCommands.Specs,
        .. MemberCommands.Specs,
        .. MoveMemberCommand.Specs,
        .. CombinationCommands.Specs,
        .. ScoreCommands.Specs,
        .. RangeCommands.Specs,
        .. MergeCommands.Specs,
        .. SubsetCommands.Specs,
        .. GeoCommands.Specs,
        .. GeoSearchCommands.Specs,
        .. ListCommands.Specs,
        .. QueueCommands.Specs,
        .. PositionCommand.Specs,
        .. MoveElementCommands.Specs,
        .. ListMultiPopCommand.Specs,
        .. BlockingPops.Specs,
        .. ArrayCommands.Specs,
        .. EntryCommands.Specs,
        .. EntryRangeCommands.Specs,
        .. ReadCommands.Specs,
        .. GroupCommands.Specs,
        .. PendingCommands.Specs,
        .. ClaimCommands.Specs,
        .. InfoCommands.Specs,
        .. RelayCommands.Specs,
        .. JsonReadCommands.Specs,
        .. JsonWriteCommands.Specs,
        .. JsonArrayCommands.Specs,
        .. JsonManyCommands.Specs,
        .. VectorSetCommands.Specs,
        .. SuggestionCommands.Specs,
        .. BloomCommands.Specs,
        .. CuckooCommands.Specs,
        .. CountMinCommands.Specs,
        .. TopKCommands.Specs,
        .. TDigestCommands.Specs,
        .. SortCommand.Specs,
        .. ExistenceCommands.Specs,
        .. ExpiryCommands.Specs,
        .. RenameCommands.Specs,
        .. CopyCommand.Specs,
        .. DumpCommands.Specs,
        .. MigrateCommands.Specs,
        .. TransferCommands.Specs,
        .. MoveCommand.Specs,
        .. ScanCommand.Specs,
        .. KeysCommand.Specs,
        .. RandomKeyCommand.Specs,
        .. KeyspaceCommands.Specs,
        .. SwapCommand.Specs,
        .. ObjectCommand.Specs,
        .. MemoryCommand.Specs,
        .. SubscribeCommands.Specs,
        .. PublishCommands.Specs,
        .. PubSubCommand.Specs,
        .. AuthenticationCommands.Specs,
        .. AclCommands.Specs,
        .. ConnectionCommands.Specs,
        .. ClientCommands.Specs,
        .. ConsistencyCommand.Specs,
        .. RequestCommand.Specs,
        .. WaitCommand.Specs,
        .. CommandCommand.Specs,
        .. InfoCommand.Specs,
        .. SlowLogCommands.Specs,
        .. LatencyCommands.Specs,
        .. HotKeysCommands.Specs,
        .. MonitorCommand.Specs,
        .. DebugCommand.Specs,
        .. ShutdownCommand.Specs,
        .. ConfigCommand.Specs,
        .. ServerCommands.Specs,
        .. AdministrationCommands.Specs,
        .. BackupCommands.Specs,
        .. FeedCommands.Specs,
        .. RepairCommand.Specs,
        .. RestoreCommands.Specs,
        .. SqlCommands.Specs,
        .. ClusterCommands.Specs,
        .. ChangeCommands.Specs,
    ];
}
