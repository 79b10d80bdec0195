using Torc.Server.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Verifies the single-node examples in <c>docs/operations</c>. <see cref="PageTerminal.Take"/> runs a command from a
/// page, and compares its output with the page.
/// </summary>
public sealed class NodePageTests
{
    [SystemFact]
    public void Clients_are_served_and_then_have_to_log_in()
    {
        using var root = new TemporaryDirectory();
        int memcached = FreePorts.Take();
        using TorcCluster cluster = TorcCluster.Start(1, $"--memcached-port={memcached}", $"--audit-log={root.Sub("audit")}");
        using var terminal = new PageTerminal(cluster.Nodes);
        terminal.Alias("11211", $"{memcached}");

        terminal.Take("cli.md", "torc cli --node");
        terminal.Take("cli.md", "torc cli hset");
        terminal.Take("cli.md", "torc cli --json");
        terminal.Take("cli.md", "torc cli incr", ExitCode.Failed);
        terminal.Run("""torc sql "CREATE TABLE sales (id int PRIMARY KEY, shop text, price int); INSERT INTO sales VALUES (1, 'north', 12), (2, 'south', 7), (3, 'north', 30)" """);
        terminal.Take("cli.md", "torc sql");
        terminal.Take("memcached.md", "torc cli");
        terminal.Take("memcached.md", "memccat");
        terminal.Take("running.md", "torc bench", varies: Varying.Numbers);
        terminal.Take("cache.md", "torc cli config");
        terminal.Take("cache.md", "torc cli info", varies: "(?<=used_memory_human:).*");

        terminal.Run("torc cli config set requirepass O");
        terminal.Take("secrets.md", "REDISCLI_AUTH=O torc cli config");
        terminal.Take("secrets.md", "REDISCLI_AUTH=O torc cli ping");
        terminal.Take("secrets.md", "REDISCLI_AUTH=N");
        terminal.Take("secrets.md", "REDISCLI_AUTH=O torc cli dbsize", ExitCode.Failed);
        terminal.Run("REDISCLI_AUTH=N torc cli config set requirepass ''");

        terminal.Take("users.md", "torc cli acl setuser root");
        terminal.Take("users.md", "torc cli acl setuser shop");
        terminal.Take("users.md", "torc cli acl setuser default");
        terminal.Take("users.md", "REDISCLI_AUTH=OTHER-PASSWORD", ExitCode.Failed);
        terminal.Take("users.md", "REDISCLI_AUTH=LONG-PASSWORD");
        terminal.Take("users.md", "curl", varies: Varying.Numbers);
        terminal.TakeLog("users.md", () => File.ReadAllText(root.Sub("audit")), "bank:1", Varying.Numbers);
    }

    [SystemFact]
    public void A_node_has_a_key_and_a_certificate()
    {
        using TorcCluster cluster = TorcCluster.Prepare(1, "--shards=1");
        using var terminal = new PageTerminal(cluster.Nodes);
        TorcNode node = cluster[0];
        string keys = Path.Combine(terminal.Folder, "keys"), certificates = Path.Combine(terminal.Folder, "torc-certificates");
        terminal.Alias("/etc/torc/keys", keys);
        terminal.Alias("/var/lib/torc", node.Directory);
        terminal.Run("umask 077; openssl rand -hex 32 > /etc/torc/keys");
        node.RestartWith($"--encryption-key-file={keys}");
        terminal.Run("torc cli set user:1 ada");

        terminal.Take("encryption.md", "torc cli info");
        terminal.Take("tls.md", "torc certificates");
        string files = $"tls-cert-file {certificates}/node-db1.example.org.crt "
            + $"tls-key-file {certificates}/node-db1.example.org.key tls-ca-cert-file {certificates}/ca.crt";
        terminal.Run($"torc cli config set {files} tls-mode required");
        terminal.Take("tls.md", "torc status", until: "required");
        terminal.Take("tls.md", "torc cli", ExitCode.NoConnection);

        node.StopCleanly();
        terminal.Take("encryption.md", "torc inspect", varies: Varying.Numbers);
        terminal.Take("running.md", "torc settings --maxmemory");
        terminal.Take("running.md", "torc settings --durability", ExitCode.Usage);
        terminal.ExportPortsOf(node);
        terminal.Take("encryption.md", "torc serve", ExitCode.Data);
    }

    [SystemFact]
    public void Damage_is_told()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--shards=1");
        using var terminal = new PageTerminal(cluster.Nodes);
        new KnownKeys("user", 100, 100).Write(cluster[0]);
        cluster[0].Kill();
        string segment = Path.Combine(cluster[0].Directory, "shard-00", "segment-0000000000000001.torc");
        byte[] bytes = File.ReadAllBytes(segment);
        bytes[bytes.AsSpan().IndexOf("user:50"u8)] ^= 0xFF;
        File.WriteAllBytes(segment, bytes);
        cluster[0].Start();

        terminal.TakeLog("failures.md#a-disk-is-damaged", () => cluster[0].Process.Errors, "damaged data in shard", Varying.Numbers);
    }
}
