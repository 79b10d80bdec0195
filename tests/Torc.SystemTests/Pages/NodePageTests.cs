using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Verifies the single-node examples in <c>docs/operations</c>. <see cref="PageTerminal.Verify"/> runs a command from a
/// page, and compares its output with the page.
/// </summary>
public sealed class NodePageTests
{
    [SystemFact]
    public void Client_and_authentication_examples_match_the_manual()
    {
        using var root = new TemporaryDirectory();
        int memcached = FreePorts.Take();
        using TorcCluster cluster = TorcCluster.Start(1, $"--memcached-port={memcached}", $"--audit-log={root.Sub("audit")}");
        using var terminal = new PageTerminal(cluster.Nodes);
        terminal.Alias("11211", $"{memcached}");

        terminal.Verify("cli.md", "torc cli --node");
        terminal.Verify("upgrading.md", "torc cli info");
        terminal.Verify("cli.md", "torc cli hset");
        terminal.Verify("cli.md", "torc cli --json");
        terminal.Verify("cli.md", "torc cli incr", ExitCode.Failed);
        terminal.Run("""torc sql "CREATE TABLE sales (id int PRIMARY KEY, shop text, price int); INSERT INTO sales VALUES (1, 'north', 12), (2, 'south', 7), (3, 'north', 30)" """);
        terminal.Verify("cli.md", "torc sql");
        terminal.Verify("memcached.md", "torc cli");
        terminal.Verify("memcached.md", "memccat");
        terminal.Verify("running.md", "torc bench", varies: VaryingOutput.Numbers);
        terminal.Verify("cache.md", "torc cli config");
        terminal.Verify("cache.md", "torc cli info", varies: "(?<=used_memory_human:).*");

        terminal.Run("torc cli config set requirepass O");
        terminal.Verify("secrets.md", "REDISCLI_AUTH=O torc cli config");
        terminal.Verify("secrets.md", "REDISCLI_AUTH=O torc cli ping");
        terminal.Verify("secrets.md", "REDISCLI_AUTH=N");
        terminal.Verify("secrets.md", "REDISCLI_AUTH=O torc cli dbsize", ExitCode.Failed);
        terminal.Run("REDISCLI_AUTH=N torc cli config set requirepass ''");

        terminal.Verify("users.md", "torc cli acl setuser root");
        terminal.Verify("users.md", "torc cli acl setuser shop");
        terminal.Verify("users.md", "torc cli acl setuser default");
        terminal.Verify("users.md", "REDISCLI_AUTH=OTHER-PASSWORD", ExitCode.Failed);
        terminal.Verify("users.md", "REDISCLI_AUTH=LONG-PASSWORD");
        terminal.Verify("users.md", "curl", varies: VaryingOutput.Numbers);
        terminal.VerifyLog("users.md", () => File.ReadAllText(root.Sub("audit")), "bank:1", VaryingOutput.Numbers);
    }

    [SystemFact]
    public void Encryption_and_TLS_examples_match_the_manual()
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

        terminal.Verify("encryption.md", "torc cli info");
        terminal.Verify("tls.md", "torc certificates");
        string files = $"tls-cert-file {certificates}/node-db1.example.org.crt "
            + $"tls-key-file {certificates}/node-db1.example.org.key tls-ca-cert-file {certificates}/ca.crt";
        terminal.Run($"torc cli config set {files} tls-mode required");
        terminal.Verify("tls.md", "torc status", until: "required");
        terminal.Verify("tls.md", "torc cli", ExitCode.NoConnection);

        node.StopCleanly();
        terminal.Verify("encryption.md", "torc inspect", varies: VaryingOutput.Numbers);
        terminal.Verify("running.md", "torc settings --maxmemory");
        terminal.Verify("running.md", "torc settings --durability", ExitCode.Usage);
        terminal.ExportPortsOf(node);
        terminal.Verify("encryption.md", "torc serve", ExitCode.BadDataDirectory);
    }

    [SystemFact]
    public void The_log_message_for_damaged_data_matches_the_manual()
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

        terminal.VerifyLog("failures.md#a-disk-is-damaged", () => cluster[0].Process.Errors, "damaged data in shard", VaryingOutput.Numbers);
    }
}
