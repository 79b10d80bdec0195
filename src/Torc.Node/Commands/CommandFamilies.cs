using Torc.Node.Commands.Cluster;
using Torc.Node.Commands.Collections;
using Torc.Node.Commands.Connection;
using Torc.Node.Commands.Dumps;
using Torc.Node.Commands.Geo;
using Torc.Node.Commands.Hashes;
using Torc.Node.Commands.HyperLogLogs;
using Torc.Node.Commands.Items;
using Torc.Node.Commands.Keys;
using Torc.Node.Commands.Lists;
using Torc.Node.Commands.PubSub;
using Torc.Node.Commands.Scripts;
using Torc.Node.Commands.Search;
using Torc.Node.Commands.Server;
using Torc.Node.Commands.Sets;
using Torc.Node.Commands.SortedSets;
using Torc.Node.Commands.Sorting;
using Torc.Node.Commands.Streams;
using Torc.Node.Commands.Strings;
using Torc.Node.Commands.Strings.Bits;
using Torc.Node.Commands.Units;
using Torc.Node.Commands.Users;
using Torc.Node.Jobs;

namespace Torc.Node.Commands;

/// <summary>The families: a new one is a file with its specs and one line here.</summary>
public static class CommandFamilies
{
    public static IEnumerable<CommandSpec> All =>
    [
        .. InternalCommands.Specs,
        .. HoldCommands.Specs,
        KeepSetCommand.Spec,
        JobCommand.Spec,
        .. TransactionCommands.Specs,
        .. ScriptCommands.Specs,
        .. FunctionCommands.Specs,
        .. GetCommands.Specs,
        .. SetCommands.Specs,
        .. EditCommands.Specs,
        .. CounterCommands.Specs,
        .. MultiStringCommands.Specs,
        .. SetTogetherCommands.Specs,
        .. DigestCommands.Specs,
        .. ItemCommands.Specs,
        .. LongestCommonSubsequence.Specs,
        .. BitCommands.Specs,
        .. BitCombinationCommand.Specs,
        .. BitfieldCommands.Specs,
        .. HyperLogLogCommands.Specs,
        .. RegisterCommand.Specs,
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
        .. GeoCommands.Specs,
        .. GeoSearchCommands.Specs,
        .. ListCommands.Specs,
        .. QueueCommands.Specs,
        .. PositionCommand.Specs,
        .. MoveElementCommands.Specs,
        .. PopFirstCommand.Specs,
        .. BlockingPops.Specs,
        .. EntryCommands.Specs,
        .. EntryRangeCommands.Specs,
        .. ReadCommands.Specs,
        .. GroupCommands.Specs,
        .. PendingCommands.Specs,
        .. ClaimCommands.Specs,
        .. InfoCommands.Specs,
        .. SortCommand.Specs,
        .. SearchCommands.Specs,
        .. ExistenceCommands.Specs,
        .. ExpiryCommands.Specs,
        .. RenameCommands.Specs,
        .. CopyCommand.Specs,
        .. DumpCommands.Specs,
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
        .. MonitorCommand.Specs,
        .. DebugCommand.Specs,
        .. ShutdownCommand.Specs,
        .. ConfigCommand.Specs,
        .. ServerCommands.Specs,
        .. AdministrationCommands.Specs,
        .. RepairCommand.Specs,
        .. ClusterCommands.Specs,
        .. ChangeCommands.Specs,
    ];
}
