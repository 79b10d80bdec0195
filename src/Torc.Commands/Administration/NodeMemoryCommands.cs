using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>MEMORY STATS, DOCTOR and PURGE, which concern the node that the client is connected to.</summary>
internal static class NodeMemoryCommands
{
    /// <summary>MEMORY DOCTOR does not report smaller amounts, because the runtime alone varies by this much.</summary>
    private const long NotableBytes = 128L << 20;

    private const int NearlyFullPercent = 90;

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("stats", OnStats, "Breaks down this node's memory use. It omits the figures of Redis's allocator."),
        Make("doctor", OnDoctor, "Checks this node for a nearly reached maxmemory, large client buffers and unused "
            + "memory."),
        Make("purge", OnPurge, "Starts a garbage collection, which returns unused memory to the operating system."),
    ];

    private static CommandSpec Make(string name, SessionHandler handler, string summary) => new()
    {
        Name = "memory|" + name,
        Arity = 2,
        Kind = CommandKind.Session,
        OnSession = handler,
        Tips = name == "purge"
            ? CommandTips.AllShardsSucceed
            : ["nondeterministic_output", "request_policy:all_shards", "response_policy:special"],
        Categories = CategoryNames.Slow,
        Group = "server",
        Since = "4.0.0",
        Summary = summary,
    };

    private static void OnStats(in SessionContext context)
    {
        ProcessDescription process = context.Host.Process;
        StorageDescription storage = context.Host.Storage;
        (long used, long peak, long dataset) = MemoryUse.Of(context.Session.Node, process, storage);
        long sinceStart = Math.Max(used - process.UsedBytesAtStart, dataset);
        (string, long)[] counts =
        [
            ("peak.allocated", peak),
            ("total.allocated", used),
            ("startup.allocated", process.UsedBytesAtStart),
            ("clients.normal", ClientBytes(context.Host)),
            ("cluster.links", context.Host.PeerLinks.Sum(static link => link.UnsentBytes)),
            ("aof.buffer", storage.UnflushedBytes),
            ("overhead.db.hashtable.lut", storage.DirectoryBytes),
            ("overhead.total", Math.Max(used - dataset, 0)),
            ("keys.count", storage.LiveKeys),
            ("keys.bytes-per-key", (long)Ratio(sinceStart, storage.LiveKeys)),
            ("dataset.bytes", dataset),
            ("fragmentation.bytes", process.ResidentBytes - used),
        ];
        (string, double)[] ratios =
        [
            ("dataset.percentage", 100 * Ratio(dataset, sinceStart)),
            ("peak.percentage", 100 * Ratio(used, peak)),
            ("fragmentation", Ratio(process.ResidentBytes, used)),
        ];
        context.Reply.MapHeader(counts.Length + ratios.Length, context.Request.Protocol);
        foreach ((string name, long count) in counts)
        {
            context.Reply.Bulk(name);
            context.Reply.Integer(count);
        }
        foreach ((string name, double ratio) in ratios)
        {
            context.Reply.Bulk(name);
            context.Reply.Double(ratio, context.Request.Protocol);
        }
    }

    private static void OnDoctor(in SessionContext context)
    {
        IEnumerable<string> findings = Diagnose(context.Session.Node).DefaultIfEmpty("No memory problems found.");
        context.Reply.VerbatimString(string.Join('\n', findings) + "\n", context.Request.Protocol);
    }

    private static IEnumerable<string> Diagnose(TorcNode node)
    {
        ProcessDescription process = node.Host.Process;
        long used = MemoryUse.Of(node, process, node.Host.Storage).Used;
        long percent = (long)(100 * Ratio(used, node.Options.MaxMemoryBytes));
        if (percent >= NearlyFullPercent)
            yield return $"This node uses {percent}% of maxmemory. To keep more data in memory, raise it or add nodes.";
        long clients = ClientBytes(node.Host);
        if (clients > NotableBytes)
            yield return $"Client buffers use {clients >> 20} MB. Look for large tot-mem values in CLIENT LIST.";
        long unused = process.ResidentBytes - used;
        if (unused > Math.Max(NotableBytes, used / 2))
            yield return $"The process holds {unused >> 20} MB more than used_memory. MEMORY PURGE may release some.";
    }

    private static void OnPurge(in SessionContext context)
    {
        context.Host.ReleaseMemory();
        context.Reply.Ok();
    }

    private static long ClientBytes(INodeHost host) =>
        host.Clients.Sum(static client => client.MemoryBytes + client.OutputBytes);

    private static double Ratio(long part, long whole) => whole == 0 ? 0 : (double)part / whole;
}
