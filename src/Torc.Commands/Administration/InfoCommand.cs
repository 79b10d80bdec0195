using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// INFO: describes this node. The Keyspace section counts the keys of the whole cluster, as DBSIZE does, but never
/// fails the command: it lists the partitions that could not be counted instead.
/// </summary>
internal static class InfoCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "info", Arity = -1, Kind = CommandKind.Plan, MakePlan = static () => new Plan(), Flags = CommandFlags.Loading | CommandFlags.Stale,
            Tips = CommandTips.AllShardsSpecial, Categories = CategoryNames.Dangerous, Group = "server", Since = "1.0.0", Syntax = "[section [section ...]]",
            MakeJob = static () => new KeySizesJob(),
            Complexity = "O(1); the keyspace section is O(P) for P partitions, and keysizes is O(N) for N keys",
            Summary = "Reports this node's state and counters. The keyspace section counts the keys of the whole "
                + "cluster. The keysizes section scans them, so it is included only if you name it.",
        },
    ];

    /// <summary>
    /// Runs INFO in steps: requests the key counts, scans the key sizes if asked to, and then replies.
    /// </summary>
    private sealed class Plan() : CountPlan(isDetailed: true)
    {
        private readonly long[] _keys = new long[KeyspaceSettings.UserKeyspacesMax];
        private readonly long[] _withExpiry = new long[KeyspaceSettings.UserKeyspacesMax];
        private readonly long[] _withFieldExpiry = new long[KeyspaceSettings.UserKeyspacesMax];
        private int _uncountedPartitions;
        private KeySizesQuery? _sizes;

        public override bool CancelsOnDisconnect => _sizes is { IsOver: false };

        public override void Start(PlanContext context)
        {
            bool counts = context.Session.View.Map is not null && IsWanted(context, "keyspace");
            BeginCounting(context, counts ? context.Partitions : []);
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_sizes is null)
            {
                base.OnReply(context, part, reply);
                return;
            }
            _sizes.OnReply(part, reply);
            if (_sizes.IsOver)
                Answer(context);
        }

        public override void OnClosed(PlanContext context) => _sizes?.Cancel();

        protected override bool IsExpectedError(ReadOnlySpan<byte> reply) => true;

        protected override void OnCount(PlanContext context, int partitions, ReadOnlySpan<byte> reply)
        {
            if (ReplyReader.IsError(reply))
            {
                _uncountedPartitions += partitions;
                return;
            }
            var reader = new ReplyReader(reply);
            // Each database has two or three counts: keys, keys with a TTL and, optionally, hashes with field TTLs.
            bool countsHashes = reader.ArrayHeader() == 3 * _keys.Length;
            for (int physicalDb = 0; physicalDb < _keys.Length; physicalDb++)
            {
                byte keyspace = context.Databases.DatabaseOf((byte)physicalDb);
                _keys[keyspace] += reader.Integer();
                _withExpiry[keyspace] += reader.Integer();
                _withFieldExpiry[keyspace] += countsHashes ? reader.Integer() : 0;
            }
        }

        protected override void OnCounted(PlanContext context)
        {
            _sizes = IsWanted(context, InfoSections.KeySizesName) ? new KeySizesQuery(context) : null;
            _sizes?.Start();
            if (_sizes is not { IsOver: false })
                Answer(context);
        }

        private void Answer(PlanContext context)
        {
            var text = new StringBuilder();
            foreach (InfoSection section in InfoSections.All)
            {
                if (!IsWanted(context, section.Name))
                    continue;
                text.Append(text.Length > 0 ? "\r\n" : "").Append("# ").Append(section.Title).Append("\r\n");
                section.Write(context.Session, text);
                if (section.Name == "keyspace")
                    WriteKeyspaces(context.Session, text);
                if (section.Name == InfoSections.KeySizesName)
                    _sizes!.AppendLines(text);
            }
            context.Reply.VerbatimString(text.ToString(), context.Call.Protocol);
            context.Finish();
        }

        /// <summary>
        /// Estimates a database's average TTL from this node's shards. Returns 0 if they have no key with a TTL.
        /// </summary>
        private static long MeanMsToLive(Session session, int keyspace)
        {
            byte physicalDb = session.View.Map!.StorageIds.StorageIdOf((byte)keyspace);
            double[] seen = [.. session.Node.Shards.Select(shard => shard.KeyStats.MeanMsToLive(physicalDb)).Where(static mean => mean > 0)];
            return seen.Length == 0 ? 0 : (long)seen.Average();
        }

        private void WriteKeyspaces(Session session, StringBuilder text)
        {
            for (int keyspace = 0; keyspace < (session.IsClusterClient ? 1 : _keys.Length); keyspace++)
            {
                if (_keys[keyspace] == 0)
                    continue;
                text.Append($"db{keyspace}:keys={_keys[keyspace]},expires={_withExpiry[keyspace]},");
                text.Append($"avg_ttl={MeanMsToLive(session, keyspace)},");
                text.Append($"{session.Node.Options.Dialect.FieldTtlCountName}={_withFieldExpiry[keyspace]}\r\n");
            }
            if (_uncountedPartitions > 0)
                text.Append($"torc_partitions_not_counted:{_uncountedPartitions}\r\n");
        }

        /// <summary>
        /// Whether the client asked for a section. Without arguments, INFO omits the long sections. "all" and
        /// "everything" select every section except keysizes.
        /// </summary>
        private static bool IsWanted(PlanContext context, string section)
        {
            if (context.Arguments.Count == 1)
                return InfoSections.IsDefault(section);
            for (int i = 1; i < context.Arguments.Count; i++)
            {
                ReadOnlySpan<byte> asked = context.Arguments[i];
                bool asksForAll = asked.Is("all"u8) || asked.Is("everything"u8);
                if ((asksForAll && section != InfoSections.KeySizesName) || Ascii.EqualsIgnoreCase(asked, section))
                    return true;
                if (asked.Is("default"u8) && InfoSections.IsDefault(section))
                    return true;
            }
            return false;
        }
    }
}
