using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Migration;

/// <summary>MIGRATE, and the part of Redis's replication protocol that <c>redis-cli --rdb</c> uses.</summary>
internal static class MigrateCommands
{
    private const CommandFlags NotInTransactions = CommandFlags.NoScript | CommandFlags.NoMulti;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "migrate", Arity = -6, Kind = CommandKind.Plan, MakePlan = static () => new Plan(isSync: false),
            Flags = NotInTransactions | CommandFlags.Write | CommandFlags.MovableKeys, MinClusterLevel = ClusterLevel.Redis8,
            Keys = new KeyPositions(3, 3, 1, Keyword: "KEYS", KeywordSearchStart: -2, FindRange: MigrateOptions.FindKeys),
            KeySpecFlags = ["RW access delete"],
            IsSecret = MigrateOptions.IsSecret, Categories = CategoryNames.KeyspaceWriteDangerous, Tips = CommandTips.Nondeterministic,
            Since = "2.6.0", Complexity = "O(N) in the size of the values",
            Syntax = "host port key destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] "
                + "[KEYS key [key ...]]",
            Summary = "Moves keys to a Redis server or another Torc cluster, without TLS. Other clients keep working, "
                + "and a key that changes during the move is sent again before it is deleted here.",
        },
        new()
        {
            Name = "sync", Arity = 1, Kind = CommandKind.Plan, MakePlan = static () => new Plan(isSync: true),
            Databases = DatabaseNeeds.All,
            Flags = NotInTransactions | CommandFlags.Admin | CommandFlags.NoAsyncLoading, MinClusterLevel = ClusterLevel.Redis8,
            Categories = CategoryNames.Administration, Group = "server", Complexity = "O(N) in the size of the data",
            Summary = "Sends the whole cluster's keys and functions to redis-cli --rdb. Each key is read separately, "
                + "and later changes are not sent.",
        },
        new()
        {
            Name = "replconf", Arity = -1, Kind = CommandKind.Session, OnSession = OnConfigure,
            Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale
                | CommandFlags.AllowBusy,
            Categories = CategoryNames.Administration, Group = "server", Since = "3.0.0", Syntax = "[option value ...]",
            Summary = "Accepts the options that redis-cli --rdb sends before SYNC.",
        },
    ];

    private static void OnConfigure(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        for (int at = 1; at < arguments.Count; at += 2)
        {
            bool hasValue = at + 1 < arguments.Count;
            if (hasValue && arguments[at].Is("RDB-ONLY"u8) && arguments[at + 1].SequenceEqual("1"u8))
            {
                (context.Host as IServiceHost)?.Transfers?.ExpectSnapshot(context.Session);
            }
            else if (!hasValue || !(arguments[at].Is("CAPA"u8) || arguments[at].Is("VERSION"u8)))
            {
                context.Reply.Error("ERR Torc has no Redis replicas, so REPLCONF accepts only the options of "u8
                    + "redis-cli --rdb: capa, version and rdb-only 1"u8);
                return;
            }
        }
        context.Reply.Ok();
    }

    private sealed class Plan(bool isSync) : CommandPlan, IUnblockable
    {
        private PlanContext _context = null!;
        private byte[]? _reply;

        public override bool IsAnsweredByHost => true;

        public override void Start(PlanContext context)
        {
            _context = context;
            MigrateOptions? migration = isSync ? null : MigrateOptions.Parse(context.Arguments, context.Reply);
            if (isSync || migration is not null)
            {
                string? refusal = context.Session.Host is IServiceHost { Transfers: { } runner }
                    ? runner.Begin(context.Session, migration, OnAnswer)
                    : "ERR this node cannot send data to other servers";
                if (refusal is null)
                    return;
                context.Reply.Error(refusal);
            }
            context.Finish();
        }

        /// <summary>CLIENT UNBLOCK also calls this, but only CLIENT KILL stops a transfer.</summary>
        public void Unblock(bool withError)
        {
            if (_reply is null)
                return;
            _context.Reply.Write(_reply);
            _context.Finish();
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            throw new InvariantException("a transfer issues no requests");

        private void OnAnswer(byte[] reply, Instant now)
        {
            _reply = reply;
            _context.Session.Unblock(withError: false, now);
        }
    }
}
