using System.Text;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Feeds;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.ScatterGather;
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

    /// <summary>Not to be called by clients; used by plans.</summary>
    Internal = 1 << 10,

    /// <summary>Redis answers it while a script runs too long.</summary>
    AllowBusy = 1 << 11,

    /// <summary>Looks at a key without using it: the time for which it was idle goes on.</summary>
    Passive = 1 << 12,

    /// <summary>It may keep its client waiting.</summary>
    Blocking = 1 << 13,

    PubSub = 1 << 14,

    /// <summary>A RESP2 client may send it while it is subscribed.</summary>
    WhileSubscribed = 1 << 15,

    /// <summary>Refused between MULTI and EXEC.</summary>
    NoMulti = 1 << 16,

    /// <summary>It may be called without any key, although it can have some.</summary>
    NoMandatoryKeys = 1 << 17,

    /// <summary>What follows are flags of Redis that change nothing here, and that clients may go by.</summary>
    SkipMonitor = 1 << 18,
    SkipSlowLog = 1 << 19,
    NoAsyncLoading = 1 << 20,

    /// <summary>
    /// What the broker has to do with its connection's other commands depends on it: nothing is taken before it is
    /// answered.
    /// </summary>
    ChangesSubscriber = 1 << 21,

    /// <summary>
    /// Changes some bytes of a string: a long one is kept in blocks from then on
    /// (<see cref="Torc.Core.Cells.Large.LargeText"/>).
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

    /// <summary>Its place in counters, subcommands included; given by the table.</summary>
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

    /// <summary>Never writes at a local level, even in an active-active database: LPOP.</summary>
    internal bool NeedsGlobalOrder { get; init; }

    /// <summary>Changes a stream's consumer groups but not its entries, so it may run on a feed: XACK.</summary>
    internal bool ChangesOnlyGroups { get; init; }

    /// <summary>Null unless the command is SET or another spelling of it.</summary>
    internal SetForm? SetForm { get; init; }

    /// <summary>1 for INCR and INCRBY, -1 for DECR and DECRBY, otherwise 0. A hot key sums such commands.</summary>
    internal int IncrementSign { get; init; }

    /// <summary>The argument that names a field or a member of the key, if any. Used only for prefetching.</summary>
    internal Index? ElementName { get; init; }

    /// <summary>Lower case, as Redis prints it; a subcommand is "container|sub".</summary>
    public required string Name { get; init; }

    /// <summary>The name as plans send it.</summary>
    public byte[] NameBytes => field ??= Encoding.ASCII.GetBytes(Name);

    /// <summary>Number of arguments with the name; negative: at least that many.</summary>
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
    /// What happens to the keys, in the words of Redis' key specifications ("RW insert"), where the kind does not tell.
    /// Several: of each key its own.
    /// </summary>
    public IReadOnlyList<string> KeyUses { get; init; } = [];

    /// <summary>The same where options decide it, for a call that begins at a place among the arguments.</summary>
    public Func<CommandBuffer, int, string>? KeyUseOfCall { get; init; }

    /// <summary>What a user needs to be allowed its keys; given by the table.</summary>
    internal KeyNeeds? KeyNeeds { get; set; }

    /// <summary>Channels that a user has to be allowed: the first argument, or all.</summary>
    public (TopicKind Kind, bool AreAll)? Channels { get; init; }

    /// <summary>Whether an argument is a secret, which no log keeps.</summary>
    public Func<CommandBuffer, int, bool>? IsSecret { get; init; }

    /// <summary>
    /// The cluster level that it takes (<see cref="Torc.Core.Maps.ClusterLevel"/>): some member may not know it before.
    /// </summary>
    public byte Level { get; init; }

    /// <summary>See <see cref="CommandTips"/>.</summary>
    public IReadOnlyList<string> Tips { get; init; } = [];

    /// <summary>ACL categories without the @: "read", "string", "fast".</summary>
    public IReadOnlyList<string> Categories { get; init; } = [];

    /// <summary>
    /// COMMAND DOCS: what it does, what it promises in a cluster, since which Redis version, cost, group.
    /// </summary>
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

    /// <summary>The handler of <see cref="CommandKind.Write"/> and <see cref="CommandKind.ReadModifyWrite"/>. It may be
    /// called again with a later stamp when another write won, so it must not remember anything.</summary>
    public WriteHandler? OnWrite { get; init; }

    /// <summary>Its steps. As a unit they run on rows that are held for it.</summary>
    public Func<CommandPlan>? MakePlan { get; init; }

    /// <summary>Replaces <see cref="MakePlan"/> for a command that never runs outside a transaction.</summary>
    internal TransactionHandler? OnTransaction { get; init; }

    /// <summary>
    /// What replicas do for it, when its plan gathers from all partitions (<c>ScatterGatherQuery</c>).
    /// </summary>
    internal Func<ShardJob>? MakeJob { get; init; }

    /// <summary>Whether a call changes several keys as one, or none of them. Null: none does.</summary>
    public Func<CommandBuffer, bool>? IsTransaction { get; init; }

    /// <summary>
    /// Counts a call's keys for <see cref="CommandTraits.AtomicAtQuorum"/>, if a repeated key counts only once.
    /// </summary>
    internal Func<CommandBuffer, int>? CountKeys { get; init; }

    /// <summary>Null unless the command runs a script or a function.</summary>
    internal IScriptCommand? Script { get; init; }

    /// <summary>
    /// For a database-wide command inside a transaction: combines the store's reply with the uncommitted rows.
    /// </summary>
    internal Func<Transaction, Request, ReadOnlySpan<byte>, ReadOnlySpan<byte>>? Reconcile { get; init; }

    public bool IsScript => Script is not null;

    /// <summary>What it waits for when there is nothing for it.</summary>
    internal Blocking? Blocking { get; init; }

    /// <summary>
    /// For a command of a connection; within a unit only the steps run. At levels of one data centre there are no
    /// transactions, unless the policy refuses them (siblings) or raises their level (active-active).
    /// </summary>
    internal CommandPlan NewPlan(Request call, ClusterMap map) =>
        Blocking is not null && (!Blocking.IsOptional || Blocking.TimeoutMs(call.Arguments) >= 0)
            ? new BlockingPlan(Blocking)
        : OnTransaction is not null || CapturedCommandPlan.CoversPlan(this, call, map) ? new MultiKeyPlan()
        : IsTransaction is not null && IsTransaction(call.Arguments) && map.Level >= ClusterLevel.Collections
            && (!Levels.IsLocal(call.WriteLevel)
                || PolicyOf(call, map) is KeyspacePolicy.Siblings or KeyspacePolicy.ActiveActive) ? new MultiKeyPlan()
        : Has(CommandTraits.AtomicAtQuorum) && IsAtomicAt(call, map)
            ? new MultiKeyPlan(Has(CommandFlags.ReadOnly) ? new KeyUsage() : null)
        : MakePlan?.Invoke() ?? new LongSet();

    private static KeyspacePolicy PolicyOf(Request call, ClusterMap map) =>
        map.PolicyAt(map.Places.PlaceOf(call.Keyspace));

    private bool IsAtomicAt(Request call, ClusterMap map) =>
        Has(CommandFlags.ReadOnly) ? IsAtomicRead(call, map) : IsAtomicWrite(call, map);

    private bool IsAtomicRead(Request call, ClusterMap map) =>
        call.Order != PipelineOrder.Key && Keys.CountIn(call.Arguments) <= Transaction.KeysMax
        && PolicyOf(call, map) switch
        {
            KeyspacePolicy.ActiveActive => call.ReadLevel == Levels.AtLeastQuorumOfAll(call.ReadLevel),
            KeyspacePolicy policy => policy != KeyspacePolicy.Siblings,
        };

    private bool IsAtomicWrite(Request call, ClusterMap map) =>
        map.Level >= ClusterLevel.AtomicCommits
        && (CountKeys?.Invoke(call.Arguments) ?? Keys.CountIn(call.Arguments)) is > 1 and <= Transaction.KeysMax
        && PolicyOf(call, map) switch
        {
            KeyspacePolicy.Lww or KeyspacePolicy.ActiveActive =>
                call.WriteLevel == Levels.AtLeastQuorumOfAll(call.WriteLevel),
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

    /// <summary>The audit tells of each call: it administers, or changes all keys at once.</summary>
    public bool IsAudited => Has(CommandFlags.Admin) || Has(CommandTraits.Audited);

    /// <summary>
    /// Redis sends it to its replicas: a change of keys, or a message. Scripts are judged by themselves.
    /// </summary>
    public bool IsForReplicas => IsWrite || Has(CommandTraits.Propagated);

    /// <summary>The subcommand that a client named, in any letter case; null when there is none.</summary>
    public CommandSpec? FindSubcommand(ReadOnlySpan<byte> name)
    {
        foreach (CommandSpec subcommand in Subcommands)
        {
            if (Ascii.EqualsIgnoreCase(name, subcommand.Name.AsSpan(Name.Length + 1)))
                return subcommand;
        }
        return null;
    }

    public bool AcceptsArgumentCount(int count) => Arity >= 0 ? count == Arity : count >= -Arity;
}
