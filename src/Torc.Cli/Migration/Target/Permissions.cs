namespace Torc.Cli.Migration.Target;

/// <summary>The commands that each step of an import sends, as ACL rules name them.</summary>
internal static class Permissions
{
    internal static readonly string[] Load = ["select", "torc.load", "torc.restore|long"];

    internal static readonly string[] Flush = ["flushall", "function|flush", "torc.import|set"];

    internal static readonly string[] Replay =
    [
        .. Load, "dbsize", "del", "exec", "exists", "get", "multi", "sadd", "scan", "set", "smembers", "srem",
        "unwatch", "watch", "torc.checkpoint", "torc.import|set", "torc.read", "torc.unhold",
    ];

    internal static readonly string[] Compare = ["function|list", "scan", "torc.read"];
}
