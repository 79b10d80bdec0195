using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>LATENCY: this node's latency spikes, sampled per second, and its per-command histograms.</summary>
internal static class LatencyCommands
{
    private static readonly string[] Help =
    [
        "DOCTOR", "    Explain this node's latency spikes and suggest remedies.",
        "GRAPH <event>", "    Draw the recent spikes of <event> as a text chart.",
        "HISTORY <event>", "    List the time and duration of each recent spike of <event>.",
        "LATEST", "    Show the most recent and the largest spike of each event.",
        "RESET [<event> ...]", "    Discard the recorded spikes of the named events.",
        "    Without names, discard all of them.",
        "HISTOGRAM [COMMAND ...]", "    Show a cumulative histogram of each command's latency, in microseconds.",
        "    Without names, include every command that has been called.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "latency", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server",
            Since = "2.8.13", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that report this node's latency.",
            Subcommands =
            [
                Make("doctor", 2, OnDoctor, "",
                    "Explains this node's latency spikes in plain text and suggests remedies."),
                Make("graph", 3, OnGraph, "event", "Draws the recent latency spikes of an event as a text chart."),
                Make("histogram", -2, OnHistogram, "[command [command ...]]",
                    "Reports a cumulative latency histogram for each named command, or for every command that has been "
                        + "called.") with { Since = "7.0.0" },
                Make("history", 3, OnHistory, "event",
                    "Lists the time and duration of each recent latency spike of an event."),
                Make("latest", 2, OnLatest, "", "Reports the most recent and the largest latency spike of each event."),
                Make("reset", -2, OnReset, "[event [event ...]]",
                    "Discards the recorded latency spikes of the named events, or of every event.") with { Tips = CommandTips.AllNodesSucceed },
                HelpCommand.Make("latency", "2.8.13", CategoryNames.Slow, Help, "server"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "latency|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale,
        Tips = CommandTips.AllNodesSpecial,
        Categories = CategoryNames.Administration,
        Group = "server",
        Since = "2.8.13",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnLatest(in SessionContext context)
    {
        LatencyMonitor monitor = context.Session.Node.Metrics.Latency;
        LatencyEvent[] seen = [.. monitor.EventsWithSamples];
        context.Reply.ArrayHeader(seen.Length);
        foreach (LatencyEvent latencyEvent in seen)
        {
            LatencySeries series = monitor[latencyEvent];
            context.Reply.ArrayHeader(4);
            context.Reply.Bulk(LatencyMonitor.NameOf(latencyEvent));
            context.Reply.Integer(series.Samples[^1].UnixSeconds);
            context.Reply.Integer(series.Samples[^1].Milliseconds);
            context.Reply.Integer(series.MillisecondsMax);
        }
    }

    private static void OnHistory(in SessionContext context)
    {
        LatencySeries series = SeriesOf(context);
        context.Reply.ArrayHeader(series.Samples.Length);
        foreach (LatencySample sample in series.Samples)
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Integer(sample.UnixSeconds);
            context.Reply.Integer(sample.Milliseconds);
        }
    }

    private static void OnGraph(in SessionContext context)
    {
        LatencySeries series = SeriesOf(context);
        if (series.Samples.Length == 0)
            context.Reply.Error($"ERR No samples available for event '{ErrorText(context.Arguments[2])}'");
        else
            context.Reply.VerbatimString(
                LatencyReport.Graph(context.Arguments[2].Text().ToLowerInvariant(), series, context.Now.WallMs / 1_000),
                context.Request.Protocol);
    }

    private static void OnDoctor(in SessionContext context) =>
        context.Reply.VerbatimString(LatencyReport.Doctor(context.Session.Node.Metrics, context.Now.WallMs / 1_000), context.Request.Protocol);

    private static void OnReset(in SessionContext context)
    {
        LatencyMonitor monitor = context.Session.Node.Metrics.Latency;
        int reset = 0;
        foreach (LatencyEvent latencyEvent in Enum.GetValues<LatencyEvent>())
        {
            bool isSelected = context.Arguments.Count == 2;
            for (int i = 2; i < context.Arguments.Count; i++)
                isSelected |= LatencyMonitor.Find(context.Arguments[i].Text()) == latencyEvent;
            reset += isSelected && monitor.Reset(latencyEvent) ? 1 : 0;
        }
        context.Reply.Integer(reset);
    }

    private static void OnHistogram(in SessionContext context)
    {
        IReadOnlyList<CommandCounter> counters = context.Session.Node.Metrics.Commands;
        CommandCounter[] commands = [.. RequestedCommands(context).Select(spec => counters[spec.Number]).Where(static command => command.Calls > 0)];
        context.Reply.MapHeader(commands.Length, context.Request.Protocol);
        foreach (CommandCounter command in commands)
            WriteHistogram(context.Reply, command, context.Request.Protocol);
    }

    /// <summary>Returns the named commands along with their subcommands, or all commands if none is named.</summary>
    private static List<CommandSpec> RequestedCommands(in SessionContext context)
    {
        var specs = new List<CommandSpec>();
        if (context.Arguments.Count == 2)
            specs.AddRange(context.Table.All.SelectMany(static spec => spec.Subcommands.Prepend(spec)));
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            ReadOnlySpan<byte> name = context.Arguments[i];
            int bar = name.IndexOf((byte)'|');
            CommandSpec? spec = context.Table.Find(bar < 0 ? name : name[..bar]);
            if (spec is not null && bar < 0)
                specs.AddRange(spec.Subcommands.Prepend(spec));
            else if (spec?.FindSubcommand(name[(bar + 1)..]) is { } subcommand)
                specs.Add(subcommand);
        }
        return specs;
    }

    /// <summary>Writes a command's cumulative histogram, omitting empty buckets.</summary>
    private static void WriteHistogram(ByteWriter reply, CommandCounter command, RespProtocol protocol)
    {
        var counts = new List<(long Micros, long Calls)>();
        long sum = 0;
        for (int bucket = 0; bucket < NodeMetrics.LatencyBuckets; bucket++)
        {
            long calls = command.InBucket(bucket);
            sum += calls;
            if (calls > 0)
                counts.Add((1L << bucket, sum));
        }
        reply.Bulk(command.Name);
        reply.MapHeader(2, protocol);
        reply.Bulk("calls"u8);
        reply.Integer(sum);
        reply.Bulk("histogram_usec"u8);
        reply.MapHeader(counts.Count, protocol);
        foreach ((long micros, long calls) in counts)
        {
            reply.Integer(micros);
            reply.Integer(calls);
        }
    }

    private static LatencySeries SeriesOf(in SessionContext context) => LatencyMonitor.Find(context.Arguments[2].Text()) is { } latencyEvent
        ? context.Session.Node.Metrics.Latency[latencyEvent]
        : LatencySeries.Empty;

    /// <summary>Makes client input safe for an error message: at most 64 printable ASCII characters.</summary>
    private static string ErrorText(ReadOnlySpan<byte> name) => new([.. name.Text().Where(static letter => letter is >= ' ' and < (char)0x7F).Take(64)]);
}
