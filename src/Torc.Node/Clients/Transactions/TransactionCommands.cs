using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>Defines MULTI, EXEC, DISCARD, WATCH and UNWATCH. <see cref="ExecPlan"/> runs the queued commands.</summary>
internal static class TransactionCommands
{
    private const CommandFlags Flags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;
    private const CommandFlags FastFlags = Flags | CommandFlags.Fast | CommandFlags.AllowBusy;
    private static readonly IReadOnlyList<string> Fast = ["fast", "transaction"], Slow = ["slow", "transaction"];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "multi", Arity = 1, Kind = CommandKind.Session, Flags = FastFlags,
            Categories = Fast, Group = "transactions", Since = "1.2.0",
            // KeepsCachingChoice: a preceding CLIENT CACHING still applies after this command.
            Traits = CommandTraits.NotQueued | CommandTraits.KeepsCachingChoice | CommandTraits.OpensTransaction,
            OnSession = OnMulti,
            Summary = "Opens a transaction: the commands that follow are queued until EXEC or DISCARD.",
        },
        new()
        {
            Name = "exec", Arity = 1, Kind = CommandKind.Plan, Flags = Flags | CommandFlags.SkipSlowLog,
            Categories = Slow, Group = "transactions", Since = "1.2.0", MinClusterLevel = ClusterLevel.Collections,
            Traits = CommandTraits.NotQueued | CommandTraits.RunsTransaction,
            MakePlan = static () => new ExecPlan(), Complexity = "The sum of the costs of the queued commands",
            Summary = "Runs the queued commands as one transaction. The keys may be on any nodes, and other clients "
                + "see either all of the changes or none. After a TIMEOUT, which means that a node or link failed, "
                + "read the keys to find out whether the transaction was applied.",
        },
        new()
        {
            Name = "discard", Arity = 1, Kind = CommandKind.Session, Flags = FastFlags,
            Categories = Fast, Group = "transactions", Since = "2.0.0",
            Traits = CommandTraits.NotQueued,
            OnSession = OnDiscard, Complexity = "O(N) for N queued commands",
            Summary = "Drops the queued commands and leaves the transaction without running them.",
        },
        new()
        {
            Name = "watch", Arity = -2, Kind = CommandKind.Plan, Flags = FastFlags, Keys = KeyPositions.All,
            KeySpecFlags = ["RO"], Categories = Fast, Group = "transactions", Since = "2.2.0",
            Traits = CommandTraits.NotQueued,
            MinClusterLevel = ClusterLevel.Collections, MakePlan = static () => new WatchPlan(), Syntax = "key [key ...]",
            Complexity = "O(N) for N keys",
            Summary = "Makes the next EXEC abort if another client changes one of the keys first, even if the key is "
                + "created and deleted again. A connection can watch up to 99,999 keys. If WATCH fails, the next EXEC "
                + "aborts.",
        },
        new()
        {
            Name = "unwatch", Arity = 1, Kind = CommandKind.Session, Flags = FastFlags,
            Categories = Fast, Group = "transactions", Since = "2.2.0",
            OnSession = OnUnwatch, Summary = "Stops watching every key that this connection watches.",
        },
    ];

    /// <summary>
    /// Makes the next EXEC abort after a queued command or a WATCH was refused. <paramref name="reply"/> contains the
    /// error.
    /// </summary>
    public static void OnRefused(Session session, Request request, ByteWriter reply)
    {
        if (session.MultiQueue is { } transaction)
            transaction.OnRefused(request, reply);
        else if (request is { Spec.Name: "watch", Arguments.Count: > 1 })
            session.Watched.HasFailed = true;
    }

    private static void OnMulti(in SessionContext context)
    {
        if (context.Session.MultiQueue is { } queue)
        {
            queue.RefuseNested(context.Request, "ERR MULTI calls can not be nested"u8, context.Reply);
            return;
        }
        context.Session.MultiQueue = new MultiQueue(context.Session);
        context.Reply.Ok();
    }

    private static void OnDiscard(in SessionContext context)
    {
        if (context.Session.MultiQueue is null)
        {
            context.Reply.Error("ERR DISCARD without MULTI"u8);
            return;
        }
        context.Session.EndTransaction();
        context.Reply.Ok();
    }

    private static void OnUnwatch(in SessionContext context)
    {
        context.Session.Watched.Clear();
        context.Reply.Ok();
    }

    /// <summary>
    /// Reads the version of each key. Under contention, it first queues behind other watchers (see
    /// <see cref="WatchRetries"/>). If a read fails, the next EXEC aborts.
    /// </summary>
    private sealed class WatchPlan : PartsPlan
    {
        private readonly List<byte[]> _newKeys = [];
        private readonly List<WatchedKey> _issued = [];
        private WatchClaim? _awaited; // the place in the watchers' queue; null once the keys are being read
        private bool _hadFailed;

        public override void Start(PlanContext context)
        {
            if (context.Session.MultiQueue is { } queue)
            {
                queue.RefuseNested(context.Call, "ERR WATCH inside MULTI is not allowed"u8, context.Reply);
                context.Finish();
                return;
            }
            WatchList watched = context.Session.Watched;
            _hadFailed = watched.HasFailed;
            watched.HasFailed = true; // until all keys are read
            FindNewKeys(context);
            int count = watched.Keys.Count + _newKeys.Count;
            if (count <= WatchList.KeysMax)
            {
                _awaited = watched.Retries.TryClaim(context, _newKeys);
                Begin(context, _awaited is null ? _newKeys.Count : 1);
                return;
            }
            context.Reply.Error(
                $"ERR WATCH would make this connection watch {count} keys, and the limit is {WatchList.KeysMax}; "
                + "send UNWATCH and split the transaction");
            context.Finish();
        }

        /// <summary>
        /// Collects the keys that are not watched yet. A key that is already watched keeps the version from its first
        /// WATCH.
        /// </summary>
        private void FindNewKeys(PlanContext context)
        {
            IEnumerable<WatchedKey> watched = context.Session.Watched.Keys
                .Where(other => other.Keyspace == context.Call.Keyspace);
            HashSet<byte[]> keys = new(watched.Select(static other => other.Key), BytesComparer.Instance);
            for (int argument = 1; argument < context.Arguments.Count; argument++)
            {
                byte[] key = context.Arguments[argument].ToArray();
                if (keys.Add(key))
                    _newKeys.Add(key);
            }
        }

        // Sends the subrequest ("part") with the given index, which either joins the watchers' queue or reads one key.
        protected override void Issue(PlanContext context, int part)
        {
            if (_awaited is not null)
            {
                context.SendWork(_awaited, _awaited.Partition);
                return;
            }
            var watched = new WatchedKey(context, _newKeys[part]);
            _issued.Add(watched);
            context.Session.Watched.Keys.Add(watched);
            Request request = context.NewRequest(InternalCommands.ReadMetadata);
            request.ReadLevel = Levels.AtLeastQuorum(context.Call.ReadLevel);
            request.Arguments.Add(watched.Key);
            // With the "absence" option, the reply for a missing key says when it was last written or deleted.
            if (context.Session.View.Map!.Level >= ClusterLevel.MissingKeyVersions)
                request.Arguments.Add("absence"u8);
            context.Issue(request);
        }

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (_awaited is null)
                _issued[part].OnRead(reply);
        }

        protected override void OnAllDone(PlanContext context)
        {
            if (_awaited is not null)
            {
                _awaited = null;
                Begin(context, _newKeys.Count);
                return;
            }
            context.Session.Watched.HasFailed = _hadFailed;
            context.Session.Watched.Retries.OnWatched(context.Session.Now);
            context.Reply.Ok();
            context.Finish();
        }
    }
}
