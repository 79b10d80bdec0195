using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Clients.Streaming;
using Torc.Node.Clients.Transactions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>Redis's command flags (COMMAND INFO) that apply to Torc.</summary>
[Flags]
public enum CommandFlags
{
    None = 0,
    ReadOnly = 1 << 0,
    Write = 1 << 1,
    DenyOutOfMemory = 1 << 2,
    Admin = 1 << 3,
    NoScript = 1 << 4,
    Fast = 1 << 5,
    Loading = 1 << 6,
    Stale = 1 << 7,

    /// <summary>May be called before AUTH.</summary>
    NoAuth = 1 << 8,
    MovableKeys = 1 << 9,

    /// <summary>Not for clients. Used by plans, which run one client command as several requests.</summary>
    Internal = 1 << 10,

    /// <summary>Redis allows the command while a script is over its time limit.</summary>
    AllowBusy = 1 << 11,

    /// <summary>Inspects a key without resetting its idle time.</summary>
    NoTouch = 1 << 12,

    /// <summary>The command may block its client.</summary>
    Blocking = 1 << 13,

    PubSub = 1 << 14,

    /// <summary>A RESP2 client may send it while it is subscribed.</summary>
    WhileSubscribed = 1 << 15,

    /// <summary>Refused between MULTI and EXEC.</summary>
    NoMulti = 1 << 16,

    /// <summary>It may be called without any key, although it can have some.</summary>
    NoMandatoryKeys = 1 << 17,

    /// <summary>
    /// This flag and the next two have no effect in Torc. They are reported because clients may rely on them.
    /// </summary>
    SkipMonitor = 1 << 18,
    SkipSlowLog = 1 << 19,
    NoAsyncLoading = 1 << 20,

    /// <summary>
    /// Changes how the pub/sub broker treats the connection, so no later command starts until this one is answered.
    /// </summary>
    ChangesSubscriber = 1 << 21,

    /// <summary>
    /// Modifies a byte range of a string. A long string is kept in blocks from then on
    /// (<see cref="Torc.Core.Rows.Large.LargeText"/>).
    /// </summary>
    UpdatesRange = 1 << 22,

    /// <summary>Implies ASKING in a Redis Cluster. Torc never sends ASK, so only COMMAND shows it.</summary>
    Asking = 1 << 23,
}

public delegate void SessionHandler(in SessionContext context);

public delegate void BrokerHandler(Broker broker, Request request);

public delegate void ReadHandler(in ReadContext context);

public delegate void WriteHandler(ref WriteContext context);

/// <summary>
/// Checks arguments before anything is read or routed: writes an error reply and returns false when they are wrong.
/// </summary>
public delegate bool ArgumentCheck(Request request, ByteWriter reply);

/// <summary>
/// The complete description of one command. COMMAND, COMMAND DOCS, routing, access control and the command reference
/// are all derived from it, so they cannot disagree. A <see cref="CommandFamily"/> supplies its specs to the
/// <see cref="CommandTable"/>, and each <see cref="Request"/> points to one.
/// </summary>
public sealed record CommandSpec
{
    private readonly KeyPositions _keys;

    /// <summary>
    /// The index of this command or subcommand in per-command counters. The command table assigns it.
    /// </summary>
    public int Number { get; internal set; }

    /// <summary>
    /// The keyspace notification for a change that <see cref="OnWrite"/> makes. Null means the notification with the
    /// command's own name, if <see cref="KeyEvents"/> has one.
    /// </summary>
    internal string? Event { get; init; }

    /// <summary>The number of that notification, or 0; set by the table.</summary>
    internal byte EventNumber { get; set; }

    /// <summary>The keyspace notifications for a successful call that ran as a plan of several requests.</summary>
    internal Func<Request, PlanEvent[]>? EventsOfPlan { get; init; }

    internal CommandTraits Traits { get; init; }

    /// <summary>
    /// The command needs a cluster-wide quorum, as LPOP does, even in an active-active database (one that each data
    /// center otherwise writes independently).
    /// </summary>
    internal bool NeedsGlobalOrder { get; init; }

    /// <summary>
    /// The command changes a stream's consumer groups but not its entries, as XACK does. It is therefore allowed on a
    /// change feed's stream, which clients cannot otherwise write.
    /// </summary>
    internal bool ChangesOnlyGroups { get; init; }

    /// <summary>Null unless the command is SET or a variant such as SETEX.</summary>
    internal SetForm? SetForm { get; init; }

    /// <summary>
    /// The number of arguments, including the name, from which a call may set a TTL. Such calls are slowed down while
    /// expiry is behind.
    /// </summary>
    internal int TtlArgumentsMin { get; init; } = int.MaxValue;

    /// <summary>
    /// 1 for INCR and INCRBY, -1 for DECR and DECRBY, otherwise 0. Such commands on a hot key are coalesced into one
    /// sum.
    /// </summary>
    internal int IncrementSign { get; init; }

    /// <summary>The argument that names a field or a member of the key, if any. Used only for prefetching.</summary>
    internal Index? ElementArgumentIndex { get; init; }

    /// <summary>Lower case, as Redis prints it; a subcommand is "container|sub".</summary>
    public required string Name { get; init; }

    /// <summary>
    /// A second, clearer name for a subcommand, in the form of <see cref="Name"/>, which help and documentation show
    /// instead. ACL rules, statistics and the audit log keep using <see cref="Name"/>, which all versions know.
    /// </summary>
    public string? PreferredName { get; init; }

    /// <summary>The names by which clients can call the command, starting with the preferred name.</summary>
    public IEnumerable<string> AcceptedNames => PreferredName is null ? [Name] : [PreferredName, Name];

    /// <summary>The name in ASCII, for building internal requests.</summary>
    public byte[] NameBytes => field ??= Encoding.ASCII.GetBytes(Name);

    /// <summary>The number of arguments, including the name. A negative value -N means at least N.</summary>
    public required int Arity { get; init; }

    public required CommandKind Kind { get; init; }

    public CommandFlags Flags { get; init; }

    public KeyPositions Keys
    {
        get => _keys;
        init => _keys = value;
    }

    /// <summary>The position of the first key. Unlike <see cref="Keys"/>, this does not copy a large struct.</summary>
    internal int FirstKeyIn(CommandBuffer arguments) => _keys.FirstIn(arguments);

    /// <summary>
    /// The flags of Redis key specifications ("RW insert"), if the defaults for the command's kind do not apply.
    /// Several entries describe successive keys.
    /// </summary>
    public IReadOnlyList<string> KeySpecFlags { get; init; } = [];

    /// <summary>
    /// Replaces <see cref="KeySpecFlags"/> if the flags depend on options. It receives the arguments and the index at which
    /// the command begins.
    /// </summary>
    public Func<CommandBuffer, int, string>? KeyFlagsForArguments { get; init; }

    /// <summary>The ACL permissions that the command needs on its keys. The command table sets them.</summary>
    internal KeyNeeds? KeyNeeds { get; set; }

    /// <summary>
    /// The databases that ACLs check. If a command declares none, the command table derives them from its keys and
    /// categories.
    /// </summary>
    internal DatabaseNeeds? Databases { get; set; }

    /// <summary>The channel arguments that ACLs check: either the first argument or all of them.</summary>
    public (TopicKind Kind, bool AreAll)? Channels { get; init; }

    /// <summary>Whether the argument at an index is a secret that must be redacted from logs.</summary>
    public Func<CommandBuffer, int, bool>? IsSecret { get; init; }

    /// <summary>
    /// The lowest <see cref="Torc.Core.Maps.ClusterLevel"/> at which every member supports the command.
    /// </summary>
    public byte MinClusterLevel { get; init; }

    /// <summary>Routing hints for cluster clients and proxies. See <see cref="CommandTips"/>.</summary>
    public IReadOnlyList<string> Tips { get; init; } = [];

    /// <summary>ACL categories without the @: "read", "string", "fast".</summary>
    public IReadOnlyList<string> Categories { get; init; } = [];

    /// <summary>The description for COMMAND DOCS: what the command does, and what it guarantees in a cluster.</summary>
    public required string Summary { get; init; }

    public string Since { get; init; } = "1.0.0";

    public string Group { get; init; } = "generic";

    public string Complexity { get; init; } = "O(1)";

    /// <summary>
    /// The arguments as a usage line, for COMMAND DOCS and the documentation table: "key value [NX | XX]".
    /// </summary>
    public string Syntax { get; init; } = "";

    public IReadOnlyList<CommandSpec> Subcommands { get; init; } = [];

    public SessionHandler? OnSession { get; init; }

    /// <summary>The handler of <see cref="CommandKind.Broker"/>: answers through the broker, now or later.</summary>
    public BrokerHandler? OnBroker { get; init; }

    public ReadHandler? OnRead { get; init; }

    /// <summary>
    /// The handler of <see cref="CommandKind.Write"/> and <see cref="CommandKind.ReadModifyWrite"/>. It must keep no
    /// state, because it is called again with a later timestamp if another write wins.
    /// </summary>
    public WriteHandler? OnWrite { get; init; }

    /// <summary>
    /// Creates the plan that splits the command into requests. In a transaction, those requests run on the
    /// transaction's rows.
    /// </summary>
    public Func<CommandPlan>? MakePlan { get; init; }

    /// <summary>Continues the command if its plan has ended with a <see cref="Handover"/>.</summary>
    internal LongCommand? LongCommand { get; init; }

    /// <summary>
    /// The position of an argument that may exceed a record, or 0. If that argument is long, the
    /// <see cref="LongCommand"/> runs instead of the handler.
    /// </summary>
    internal int LongArgumentAt { get; init; }

    /// <summary>Replaces <see cref="MakePlan"/> for a command that never runs outside a transaction.</summary>
    internal TransactionHandler? OnTransaction { get; init; }

    /// <summary>
    /// Creates the task that each shard runs if the command queries all partitions (<c>ScatterGatherQuery</c>).
    /// </summary>
    internal Func<ShardJob>? MakeJob { get; init; }

    /// <summary>Whether a call must change several keys atomically. Null means that no call does.</summary>
    public Func<CommandBuffer, bool>? IsTransaction { get; init; }

    /// <summary>
    /// Counts a call's distinct keys, to decide whether a command with <see cref="CommandTraits.AtomicAtQuorum"/> needs
    /// a transaction. If null, every key argument counts.
    /// </summary>
    internal Func<CommandBuffer, int>? CountKeys { get; init; }

    /// <summary>Whether a call also reads keys that are not among its arguments, as SORT BY does.</summary>
    internal Func<CommandBuffer, bool>? ReadsUndeclaredKeys { get; init; }

    /// <summary>Null unless the command runs a script or a function.</summary>
    internal IScriptCommand? Script { get; init; }

    /// <summary>
    /// Adjusts the reply of a database-wide command inside a transaction, so that it reflects the transaction's
    /// uncommitted writes.
    /// </summary>
    internal Func<Transaction, Request, ReadOnlySpan<byte>, ReadOnlySpan<byte>>? MergeUncommitted { get; init; }

    public bool IsScript => Script is not null;

    /// <summary>Describes what a blocking command waits for. Null for other commands.</summary>
    internal Blocking? Blocking { get; init; }

    /// <summary>
    /// Creates the plan for a command that a client sends outside a transaction. At consistency levels local to one
    /// data center, a multi-key command normally runs key by key. Two database policies make it a transaction anyway:
    /// ActiveActive, where the transaction uses a cluster-wide quorum, and Siblings (concurrent values are kept side by
    /// side), where the transaction is refused.
    /// </summary>
    internal CommandPlan NewPlan(Request call, ClusterMap map) =>
        Blocking is not null && (!Blocking.BlocksOnlyWithOption || Blocking.TimeoutMs(call.Arguments) >= 0)
            ? new BlockingPlan(Blocking)
        // MultiKeyPlan runs the command as a transaction, which is also needed if a change feed captures its keys.
        : OnTransaction is not null || CapturedCommandPlan.CoversPlan(this, call, map) ? new MultiKeyPlan()
        : !call.RequestId.IsNone && CanRunAsTransaction(call.Arguments) ? new MultiKeyPlan()
        : IsTransaction is not null && IsTransaction(call.Arguments) && map.Level >= ClusterLevel.Collections
            && (!Levels.IsLocal(call.WriteLevel)
                || PolicyOf(call, map) is KeyspacePolicy.Siblings or KeyspacePolicy.ActiveActive) ? new MultiKeyPlan()
        : Has(CommandTraits.AtomicAtQuorum) && IsAtomicAt(call, map)
            ? new MultiKeyPlan(Has(CommandFlags.ReadOnly) ? new KeyUsage() : null)
        : ReadsSeveralKeys(call.Arguments) && IsAtomicRead(call, map) ? new SnapshotReadPlan()
        : LongArgumentAt > 0 ? new SteppedPlan(LongCommand!, [])
        : MakePlan?.Invoke() ?? new ChunkedSetPlan(); // a SET whose value must be split into chunks

    /// <summary>Whether a call on several keys can run as a transaction of its own, without waiting for data.</summary>
    internal bool CanRunAsTransaction(CommandBuffer arguments) => Blocking is null
        && (OnTransaction is not null || IsTransaction?.Invoke(arguments) == true || Has(CommandTraits.AtomicAtQuorum));

    /// <summary>
    /// Whether a call reads several keys and writes none. This follows from the command's flags and key positions, so a
    /// new command needs no mark of its own to see only whole transactions. A script is a transaction already.
    /// </summary>
    internal bool ReadsSeveralKeys(CommandBuffer arguments) =>
        !IsScript && (Has(CommandFlags.ReadOnly) || IsTransaction?.Invoke(arguments) == false)
        && (Keys.CountIn(arguments) > 1 || ReadsUndeclaredKeys?.Invoke(arguments) == true);

    private static KeyspacePolicy PolicyOf(Request call, ClusterMap map) =>
        map.PolicyAt(map.StorageIds.StorageIdOf(call.Keyspace));

    private bool IsAtomicAt(Request call, ClusterMap map) =>
        Has(CommandFlags.ReadOnly) ? IsAtomicRead(call, map) : IsAtomicWrite(call, map);

    internal bool IsAtomicRead(Request call, ClusterMap map) =>
        // A connection that asks only for per-key pipeline order does not get atomic multi-key reads.
        call.Order != PipelineOrder.Key && Keys.CountIn(call.Arguments) <= Transaction.KeysMax
        && PolicyOf(call, map) switch
        {
            KeyspacePolicy.Lww or KeyspacePolicy.ActiveActive =>
                call.ReadLevel == Levels.AtLeastGlobalQuorum(call.ReadLevel),
            KeyspacePolicy policy => policy == KeyspacePolicy.Linearizable,
        };

    private bool IsAtomicWrite(Request call, ClusterMap map) =>
        map.Level >= ClusterLevel.AtomicCommits
        && (CountKeys?.Invoke(call.Arguments) ?? Keys.CountIn(call.Arguments)) is > 1 and <= Transaction.KeysMax
        && PolicyOf(call, map) switch
        {
            KeyspacePolicy.Lww or KeyspacePolicy.ActiveActive =>
                call.WriteLevel == Levels.AtLeastGlobalQuorum(call.WriteLevel),
            KeyspacePolicy policy => policy == KeyspacePolicy.Linearizable,
        };

    public ArgumentCheck? Check { get; init; }

    /// <summary>
    /// For commands whose options change what they need: SET without options is a Write, SET NX is not.
    /// </summary>
    public Func<CommandBuffer, CommandKind>? KindFor { get; init; }

    /// <summary>Whether a call is a SET that does not depend on the key's current value.</summary>
    internal bool IsPlainSet(CommandBuffer arguments) => SetForm is not null && KindOf(arguments) == CommandKind.Write;

    internal CommandKind KindOf(CommandBuffer arguments) => KindFor?.Invoke(arguments) ?? Kind;

    public bool Has(CommandFlags flag) => (Flags & flag) != 0;

    internal bool Has(CommandTraits trait) => (Traits & trait) != 0;

    public bool IsWrite => Has(CommandFlags.Write);

    /// <summary>
    /// Whether every call goes to the audit log, because the command is administrative or changes all keys at once.
    /// </summary>
    public bool IsAudited => Has(CommandFlags.Admin) || Has(CommandTraits.Audited);

    /// <summary>
    /// Whether Redis would propagate the command to its replicas, because it writes keys or publishes a message.
    /// Scripts are classified separately.
    /// </summary>
    public bool WritesOrPublishes => IsWrite || Has(CommandTraits.Propagated);

    /// <summary>The subcommand that a client named, in any letter case; null when there is none.</summary>
    public CommandSpec? FindSubcommand(ReadOnlySpan<byte> name)
    {
        foreach (CommandSpec subcommand in Subcommands)
        {
            if (Ascii.EqualsIgnoreCase(name, subcommand.Name.AsSpan(Name.Length + 1)))
                return subcommand;
            if (subcommand.PreferredName is { } alias && Ascii.EqualsIgnoreCase(name, alias.AsSpan(Name.Length + 1)))
                return subcommand;
        }
        return null;
    }

    public bool AcceptsArgumentCount(int count) => Arity >= 0 ? count == Arity : count >= -Arity;
}
