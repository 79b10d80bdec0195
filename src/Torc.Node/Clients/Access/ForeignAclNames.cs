namespace Torc.Node.Clients.Access;

/// <summary>
/// Commands and categories of Redis 8 and Valkey 9 that an ACL rule may name even if Torc does not implement them, so
/// that existing ACL files still load. Any other unknown name is refused, because it is probably a typing mistake.
/// </summary>
internal static class ForeignAclNames
{
    private static readonly HashSet<string> All =
    [
        .. Prefixed("@", "array"),
        .. Prefixed("", "failover migrate psync replconf replicaof restore-asking slaveof sync trimslots"),
        .. Prefixed("", "increx xcfgset xidmprecord xnack"),
        .. Prefixed("ar", "count del delrange get getrange grep info insert lastitems len mget mset next op ring"),
        .. Prefixed("ar", "scan seek set"),
        .. Prefixed("v", "add card dim emb getattr info ismember links randmember range rem setattr sim"),
        .. Prefixed("client|", "import-source"),
        .. Prefixed("memory|", "malloc-stats"),
        .. Prefixed("module|", "load loadex unload"),
        .. Prefixed("cluster|", "addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports delslots"),
        .. Prefixed("cluster|", "delslotsrange failover flushslot flushslots getslotmigrations"),
        .. Prefixed("cluster|", "migrateslots migration replicate saveconfig set-config-epoch setslot"),
        .. Prefixed("cluster|", "slot-stats syncslots"),
    ];

    public static bool Contains(string name) =>
        All.Contains(name) || name.StartsWith("debug|", StringComparison.Ordinal);

    private static IEnumerable<string> Prefixed(string prefix, string names) =>
        names.Split(' ').Select(name => prefix + name);
}
