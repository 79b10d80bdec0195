using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.PubSub;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>
/// CLIENT TRACKING and related subcommands. A client that caches a key is notified when the key changes on any node
/// (<see cref="Tracker"/>).
/// </summary>
internal static class TrackingCommands
{
    private const CommandFlags CommonFlags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "client|tracking", Arity = -3, Kind = CommandKind.Broker, OnBroker = OnTracking, Flags = CommonFlags | CommandFlags.ChangesSubscriber,
            Traits = CommandTraits.SetsTracking, Databases = new DatabaseNeeds { UsesAll = IsBroadcast },
            Check = CheckLevel, Categories = CategoryNames.ConnectionSlow, Group = "connection", Since = "6.0.0",
            Complexity = "O(1), plus the cost of checking any prefixes",
            Syntax = "ON | OFF [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
            Summary = "Turns invalidation messages for a client-side cache on or off. They cover writes made through "
                + "any node. If a key has several replicas, one write may cause several messages, and NOLOOP "
                + "suppresses the connection's own writes only if this node has the key's only replica.",
        },
        Make("caching", 3, "6.0.0", OnCaching, "YES | NO",
            "Chooses whether the next command's keys are tracked, in OPTIN or OPTOUT mode."),
        Make("getredir", 2, "6.0.0", OnGetRedir, "",
            "Reports which client receives this connection's invalidation messages."),
        Make("trackinginfo", 2, "6.2.0", OnTrackingInfo, "",
            "Reports this connection's tracking mode, redirection and prefixes."),
    ];

    /// <summary>A BCAST client learns the names of the changed keys of all databases.</summary>
    private static bool IsBroadcast(CommandBuffer arguments, int from) =>
        Enumerable.Range(from, arguments.Count - from).Any(at => arguments[at].Is("BCAST"u8));

    private static CommandSpec Make(string name, int arity, string since, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "client|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommonFlags,
        Categories = CategoryNames.ConnectionSlow,
        Group = "connection",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    /// <summary>
    /// Checks that all nodes are new enough for CLIENT TRACKING ON. OFF is always accepted, because connection pools
    /// send it.
    /// </summary>
    private static bool CheckLevel(Request request, ByteWriter reply)
    {
        if (!request.Arguments[2].Is("ON"u8) || request.Session!.View.Map is not { Level: < ClusterLevel.PubSub } map)
            return true;
        reply.LimitError($"ERR CLIENT TRACKING ON requires cluster level {ClusterLevel.PubSub}, but the cluster is at "
            + $"level {map.Level}; upgrade all nodes or raise cluster-level-max");
        return false;
    }

    private static void OnTracking(Broker broker, Request request)
    {
        Tracking? current = request.Session!.Broker.Subscriber?.Tracking;
        string? error = TrackingOptions.TryRead(request, current, out bool isOn, out Tracking wanted);
        if (error is null)
        {
            broker.Track(request, isOn ? wanted : null);
            return;
        }
        broker.BeginReply().Error(error);
        broker.EndReply(request);
    }

    private static void OnCaching(in SessionContext context)
    {
        Tracking? tracking = context.Session.Broker.Subscriber?.Tracking;
        bool isYes = context.Arguments[2].Is("YES"u8);
        if (tracking is null)
        {
            context.Reply.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"u8);
        }
        else if (!isYes && !context.Arguments[2].Is("NO"u8))
        {
            context.Reply.Error(CommandErrors.Syntax);
        }
        else if (isYes && !tracking.OptsIn)
        {
            context.Reply.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."u8);
        }
        else if (!isYes && !tracking.OptsOut)
        {
            context.Reply.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."u8);
        }
        else
        {
            context.Session.Broker.OnClientCaching(context.Request, tracking);
            context.Reply.Ok();
        }
    }

    private static void OnGetRedir(in SessionContext context) => context.Reply.Integer(context.Session.Broker.Subscriber?.Tracking?.Redirect ?? -1);

    private static void OnTrackingInfo(in SessionContext context)
    {
        Tracking? tracking = context.Session.Broker.Subscriber?.Tracking;
        bool isCachingGiven = context.Session.Broker.ReadTracker is { HasClientCaching: true };
        (bool Has, string Name)[] flags =
        [
            (tracking is null, "off"), (tracking is not null, "on"), (tracking is { IsBroadcast: true }, "bcast"),
            (tracking is { OptsIn: true }, "optin"), (tracking is { OptsIn: true } && isCachingGiven, "caching-yes"),
            (tracking is { OptsOut: true }, "optout"), (tracking is { OptsOut: true } && isCachingGiven, "caching-no"),
            (tracking is { NoLoop: true }, "noloop"), (tracking is { IsRedirectBroken: true }, "broken_redirect"),
        ];
        context.Reply.MapHeader(3, context.Request.Protocol);
        context.Reply.Bulk("flags"u8);
        context.Reply.SetHeader(flags.Count(static flag => flag.Has), context.Request.Protocol);
        foreach ((bool has, string name) in flags)
        {
            if (has)
                context.Reply.Bulk(name);
        }
        context.Reply.Bulk("redirect"u8);
        context.Reply.Integer(tracking?.Redirect ?? -1);
        context.Reply.Bulk("prefixes"u8);
        context.Reply.ArrayHeader(tracking?.Prefixes.Count ?? 0);
        foreach (byte[] prefix in tracking?.Prefixes ?? [])
            context.Reply.Bulk(prefix);
    }
}
