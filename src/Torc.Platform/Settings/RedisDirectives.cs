using System.IO.Enumeration;
using static Torc.Platform.Settings.DirectiveStatus;

namespace Torc.Platform.Settings;

/// <summary>The result of converting a redis.conf directive to Torc's settings.</summary>
internal enum DirectiveStatus
{
    /// <summary>Torc has a setting with the same effect.</summary>
    Converted,

    /// <summary>It configures a mechanism that Torc does not have or need.</summary>
    Unneeded,

    /// <summary>Torc behaves differently, in a way that the operator should know about.</summary>
    Review,

    /// <summary>Dropping it could weaken security or break applications, so the operator has to decide.</summary>
    Unresolved,
}

/// <summary>Directives that are treated alike.</summary>
/// <param name="Status">Their status, unless it depends on the value.</param>
/// <param name="Names">The directives' names, separated by spaces. <c>*</c> is a wildcard.</param>
/// <param name="Advice">The Torc equivalent, or why none is needed.</param>
internal sealed record RedisDirective(DirectiveStatus Status, string Names, string Advice);

/// <summary>The directives of Redis and Valkey that are not Torc settings. The first match applies.</summary>
internal static class RedisDirectives
{
    /// <summary>Marks a line in a converted file. It is not a setting, so it keeps a node from starting.</summary>
    internal const string UnresolvedMarker = "unresolved";

    private static readonly RedisDirective[] Table =
    [
        new(Converted, "dir", "Use data, with a directory that contains no Redis files."),
        new(Converted, "appendonly save", "Use storage = log (the default) or storage = memory."),
        new(Converted, "appendfsync", "Use durability."),
        new(Converted, "loglevel", "Use log-level."),
        new(Converted, "commandlog-execution-slower-than", "Use slowlog-log-slower-than."),
        new(Converted, "commandlog-slow-execution-max-len", "Use slowlog-max-len."),
        new(Converted, "tls-port", "Use tls-clients, which enables TLS on the ordinary port."),
        new(Converted, "tls-cluster tls-replication", "Use tls-peers."),
        new(Converted, "cluster-announce-ip cluster-announce-hostname replica-announce-ip", "Use advertise."),
        new(Converted, "user", "Define users in the aclfile."),
        new(Converted, "rename-command", "Deny the command with an ACL rule, such as -flushall."),
        new(Converted, "include", "Torc reads a single file, so copy the included settings into it."),

        new(Unresolved, "loadmodule",
            "Torc cannot load modules. JSON, search, time series and Bloom filters are built in."),
        new(Unresolved, "sentinel",
            "Torc needs no sentinel.conf. Set sentinel-port and sentinel-master-name on each node."),
        new(Unresolved, "databases", "Torc always has 16 databases."),
        new(Unresolved, "tls-protocols", "Torc always accepts TLS 1.2 and 1.3."),
        new(Unresolved, "tls-ciphers tls-ciphersuites tls-prefer-server-ciphers tls-dh-params-file",
            "Torc has no cipher settings. Restrict ciphers in the system's OpenSSL configuration."),
        new(Unresolved, "tls-key-file-pass tls-client-key-file-pass",
            "Torc needs a key without a passphrase. Decrypt it with 'openssl pkey'."),
        new(Unresolved, "tls-ca-cert-dir", "Put the CA certificates into one file, and set tls-ca-cert-file."),
        new(Unresolved, "bind-source-addr socket-mark-id",
            "Torc cannot choose the address or mark of outgoing connections. Check your firewall rules."),

        new(Review, "tls-client-cert-file tls-client-key-file", "Nodes present tls-cert-file to each other."),
        new(Review, "replicaof",
            "Nodes form a cluster with first-nodes or seeds. To copy data from Redis, use 'torc import'."),
        new(Review, "masterauth masteruser primaryauth primaryuser",
            "Nodes authenticate each other with cluster-secret."),
        new(Review, "min-replicas-*", "A write waits for the replicas that write-consistency requires."),
        new(Review, "cluster-enabled",
            "List the nodes in first-nodes, and point cluster clients at cluster-port (port + 10000)."),
        new(Review, "cluster-announce-*port replica-announce-port",
            "For mapped ports, set advertise, advertise-cluster-port and advertise-peer-port."),
        new(Review, "cluster-node-timeout", "The nearest setting is peer-down-ms, which can be much shorter."),
        new(Review, "daemonize supervised pidfile", "Torc runs in the foreground. Use systemd or a container."),
        new(Review, "logfile syslog-* log-format log-timestamp-format", "Torc logs to standard error."),
        new(Review, "hide-user-data-from-log", "Torc has no such filter, so restrict access to its log."),
        new(Review, "lua-enable-*", "The Lua environment is not configurable."),
        new(Review, "maxmemory-clients", "Clients are never evicted. Limit them with client-output-buffer-limit."),
        new(Review, "oom-score-adj *-cpulist", "Set this in your service manager."),

        new(Unneeded, "dbfilename rdb* stop-writes-on-bgsave-error", "Torc writes no snapshots; see 'torc backup'."),
        new(Unneeded, "aof-* auto-aof-* appendfilename appenddirname no-appendfsync-on-rewrite",
            "Torc manages and compacts its own log."),
        new(Unneeded, "repl-* replica-* propagation-error-behavior dual-channel-replication-enabled",
            "Torc has no primary, and its replicas repair each other."),
        new(Unneeded,
            "cluster-config-file cluster-allow-* cluster-replica-* cluster-migration-barrier cluster-slot-* "
            + "cluster-require-full-coverage cluster-link-* cluster-preferred-endpoint-type cluster-compatibility-* "
            + "cluster-announce-human-nodename cluster-blacklist-ttl cluster-manual-failover-timeout",
            "Torc places partitions and handles node failures by itself."),
        new(Unneeded,
            "*-max-listpack-* *-max-ziplist-* set-max-intset-entries list-compress-depth stream-node-max-bytes",
            "Torc has its own encodings."),
        new(Unneeded, "array-*", "Torc does not have the array type."),
        new(Unneeded, "lazyfree-* activedefrag active-defrag-* activerehashing jemalloc-* disable-thp",
            "Torc manages its memory differently."),
        new(Unneeded, "maxmemory-samples maxmemory-eviction-tenacity lfu-*", "Torc's eviction needs no tuning."),
        new(Unneeded, "hz dynamic-hz active-expire-effort", "Torc schedules its background work by itself."),
        new(Unneeded, "io-threads* prefetch-batch-max-size lookahead", "The default of event-loops follows the CPUs."),
        new(Unneeded, "tcp-backlog max-new-*", "Torc accepts connections on separate threads, with a backlog of 4096."),
        new(Unneeded, "tls-session-*", "The TLS library manages sessions."),
        new(Unneeded, "enable-module-command", "Torc never loads modules."),
        new(Unneeded, "enable-protected-configs", "CONFIG SET can never change the data directory."),
        new(Unneeded, "sanitize-dump-payload", "RESTORE always validates its payload."),
        new(Unneeded, "shutdown-*", "A node always finishes its commands and syncs its log before it stops."),
        new(Unneeded, "latency-tracking* key-memory-histograms slowlog-entry-*",
            "Torc's statistics have no such setting."),
        new(Unneeded,
            "always-show-logo set-proc-title proc-title-template locale-collate crash-* ignore-warnings "
            + "oom-score-adj-values watchdog-period extended-redis-compatibility",
            "It applies only to the Redis process."),
    ];

    /// <summary>Converts older spellings, such as slaveof and bio_cpulist, to the current ones.</summary>
    internal static string Normalize(string name) =>
        SettingTable.Normalize(name).Replace("slave", "replica", StringComparison.Ordinal);

    internal static RedisDirective? Find(string name)
    {
        string normalized = Normalize(name);
        return Array.Find(Table, row => row.Names.Split(' ')
            .Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, normalized)));
    }
}
