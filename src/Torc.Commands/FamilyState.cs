using System.Diagnostics.CodeAnalysis;
using Torc.Commands.Autoscaling;
using Torc.Commands.Backups;
using Torc.Commands.MapReduce;
using Torc.Commands.PrefixIndexes;
using Torc.Commands.Scripts;
using Torc.Commands.Search.Indexes;
using Torc.Commands.Sql;
using Torc.Node;
using Torc.Node.Replication.Shards;
using Torc.Scripts;

namespace Torc.Commands;

/// <summary>Typed access to the state and options that the engine carries for <see cref="CommandFamilies"/>.</summary>
[SuppressMessage("Naming", "CA1708", Justification = "The analyzer mistakes extension blocks for members of one name.")]
public static class FamilyState
{
    extension(TorcNode node)
    {
        public ScriptCache Scripts => node.StateOf<ScriptCache>();

        public NodeIndexes Indexes => node.StateOf<NodeIndexes>();

        public Autoscaler Autoscaler => node.StateOf<Autoscaler>();

        public MemberLoads Loads => node.StateOf<Autoscaler>().Loads;

        internal MapReduceTable MapReduces => node.StateOf<MapReduceTable>();

        internal WatchSnapshots WatchSnapshots => node.StateOf<WatchSnapshots>();
    }

    extension(Shard shard)
    {
        public ShardIndexes Indexes => shard.Rows.Observers.Get<ShardIndexes>();

        internal ShardPrefixIndexes PrefixIndexes => shard.Rows.Observers.Get<ShardPrefixIndexes>();
    }

    extension(NodeOptions options)
    {
        public CommandOptions Commands => (CommandOptions?)options.Families ?? CommandOptions.Default;

        public IndexOptions Search => options.Commands.Search;

        public ScriptLimits Scripts => options.Commands.Scripts;
    }

    extension(INodeHost host)
    {
        internal ISqlRunner? Sql => (host as IServiceHost)?.Sql;

        internal IBackupDispatcher? Backups => (host as IServiceHost)?.Backups;

        internal ISaveRunner? Saves => (host as IServiceHost)?.Saves;
    }
}
