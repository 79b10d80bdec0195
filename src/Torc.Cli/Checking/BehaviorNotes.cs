namespace Torc.Cli.Checking;

/// <summary>
/// The commands that Torc accepts but runs differently. A test holds this list against the table in
/// docs/start/coming-from-redis.md.
/// </summary>
internal static class BehaviorNotes
{
    private static readonly Dictionary<string, string> ByName = new (string Names, string Note)[]
    {
        ("keys scan randomkey dbsize",
            "Covers the whole cluster, so its cost grows with the nodes. DBSIZE may count expired keys."),
        ("flushdb flushall", "Empties each partition separately, so a concurrent write may survive."),
        ("swapdb", "Swaps the databases on all nodes, but not at the same instant."),
        ("wait waitaof", "Counts a key's replicas besides the first. At QUORUM, you do not need it."),
        ("migrate", "Does not block other clients, and does not use TLS."),
        ("pfcount", "Does not cache its estimate in the value."),
        ("object|encoding debug|object", "Reports the encoding that Redis would use, and not Torc's own."),
        ("object|idletime object|freq", "Counts only the reads on the node that answers."),
        ("config client|list client|kill monitor slowlog latency shutdown script|kill function|kill",
            "Applies only to the node that you are connected to."),
        ("config|set", "Applies only to the node that you are connected to, and Torc has other settings than Redis."),
        ("client|pause", "Pauses only the clients of one node, and keys still expire."),
        ("info", "Describes one node, except for the keyspace section, and some fields have another meaning."),
        ("role", "Always reports a master without replicas."),
        ("debug", "Requires enable-debug-command, and most subcommands are missing."),
        ("save bgsave lastsave", "Refers to a backup of the cluster, which needs a destination. There is no dump.rdb."),
        ("bgrewriteaof", "Does nothing, because Torc compacts its log continuously."),
        ("script|debug", "Is accepted, but Torc has no script debugger."),
        ("script|flush", "Another node may still know a script that it has run."),
        ("function|load fcall fcall_ro", "A library's variables are not shared between nodes or threads."),
        ("ft.cursor", "A cursor can only be read on the node that created it."),
        ("xinfo|consumers", "A consumer that polls without receiving anything is recorded only every ten seconds."),
    }.SelectMany(static row => row.Names.Split(' '), static (row, name) => (name, row.Note)).ToDictionary();

    /// <summary>Adds the note for a command or its container, if there is one.</summary>
    internal static void Add(Findings findings, string name, string? example, long count = 1)
    {
        string subject = ByName.ContainsKey(name) ? name : name.Split('|')[0];
        if (ByName.TryGetValue(subject, out string? note))
            findings.Add(Rules.Behavior, RecordedCommand.TitleOf(subject), note, example, count);
    }
}
