using System.Security.Cryptography;
using System.Text;
using Torc.Cli.Terminal;
using Torc.Platform.Data;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Encryption;

/// <summary>End-to-end tests of encryption at rest.</summary>
public sealed class EncryptionTests : IDisposable
{
    private const string Canary = "telltale";
    private const int FormatOffset = 8;

    private readonly TemporaryDirectory _root = new();
    private readonly int _port = FreePorts.Take(TorcCluster.PortsPerNode);
    private readonly KnownKeys _known = new(Canary, 3_000, 1_000);
    private readonly string _first = RandomNumberGenerator.GetHexString(64), _second = RandomNumberGenerator.GetHexString(64);

    private string Data => _root.Sub("data");

    private string KeyFile => _root.Sub("keys");

    private string FileOption => $"--encryption-key-file={KeyFile}";

    public void Dispose() => _root.Dispose();

    [SystemFact]
    public void Data_survives_enabling_encryption_rotating_the_key_and_disabling_encryption()
    {
        Run([], node =>
        {
            _known.Write(node);
            WriteOtherKinds(node);
        });
        FilesWithPlaintext().ShouldNotBeEmpty();

        File.WriteAllLines(KeyFile, [_first]);
        Run([FileOption], node =>
        {
            node.Process.Errors.ShouldContain("unencrypted bytes");
            WaitUntilRewritten(node);
            WriteOtherKinds(node);
            node.Kill();
        });
        FilesWithPlaintext().ShouldBeEmpty();
        FormatOfDirectory().ShouldBe(Identity.EncryptedFormat);

        File.WriteAllLines(KeyFile, [_second, _first]);
        Run([$"--encryption-key-command=cat {KeyFile}"], WaitUntilRewritten);
        FilesWithPlaintext().ShouldBeEmpty();

        File.WriteAllLines(KeyFile, ["none", _second]);
        Run([FileOption], WaitUntilRewritten);
        Run([], node =>
        {
            _known.Check(node);
            using RespClient client = node.Connect();
            client.Call("HLEN", "hash").Integer.ShouldBe(2_000);
            client.Call("STRLEN", "long").Integer.ShouldBe(100_000 * Canary.Length);
            node.Process.Errors.ShouldNotContain("damage");
        });
        FormatOfDirectory().ShouldBe(Identity.CurrentFormat);
    }

    [SystemFact]
    public void Without_its_key_a_node_exits_with_a_one_line_error_and_changes_no_files()
    {
        File.WriteAllLines(KeyFile, [_first]);
        Run([$"--encryption-key-command=echo {_first}"], node =>
        {
            using RespClient client = node.Connect();
            client.Text("SET", Canary, "value").ShouldBe("OK");
            client.Call("CONFIG", "GET", "encryption-key-command").Items[1].Text.ShouldBe("(set)");
            client.Text("CONFIG", "SET", "encryption-key-command", "true")!.ShouldContain("immutable");
            client.Text("CONFIG", "SET", "encryption-key-file", KeyFile)!.ShouldContain("immutable");
            (client.Text("INFO", "everything") + node.Get("/metrics") + node.Process.Errors).ShouldNotContain(_first);
        });
        string before = Fingerprint();
        File.WriteAllLines(_root.Sub("other"), [_second]);

        StartupError(ExitCode.BadDataDirectory).ShouldContain("but no key is configured");
        StartupError(ExitCode.BadDataDirectory, $"--encryption-key-file={_root.Sub("other")}")
            .ShouldMatch("is encrypted with key [0-9a-f]{16}, but .*other has only [0-9a-f]{16}");
        StartupError(ExitCode.Usage, $"--encryption-key-file={_root.Sub("missing")}").ShouldContain("does not exist");
        StartupError(ExitCode.Failed, "--encryption-key-command=exit 7").ShouldContain("exited with status 7");
        StartupError(ExitCode.Usage, FileOption, "--encryption-key-command=true").ShouldContain("both set");

        Fingerprint().ShouldBe(before);
        string[] firstSegments = Directory.GetFiles(Data, "segment-0000000000000001.*", SearchOption.AllDirectories);
        Tool.Run("dotnet", TorcProcess.Executable, "inspect", firstSegments[0]).Errors.ShouldContain("but no key is configured");
        string.Concat(firstSegments.Select(segment =>
            Tool.Run("dotnet", TorcProcess.Executable, "inspect", segment, FileOption).ShouldSucceed().Output))
            .ShouldContain(Canary);
    }

    /// <summary>Writes a hash that is logged as incremental edits, and a string that is stored in chunks.</summary>
    private static void WriteOtherKinds(TorcNode node)
    {
        using RespClient client = node.Connect();
        string value = Canary + Random.Shared.Next();
        for (int field = 0; field < 2_000; field++)
            client.Append("HSET", "hash", $"{Canary}{field}", value);
        client.Flush();
        for (int field = 0; field < 2_000; field++)
            RespClient.IsError(client.ReadReply()).ShouldBeFalse();
        client.Text("SET", "long", string.Concat(Enumerable.Repeat(Canary, 100_000))).ShouldBe("OK");
    }

    private void WaitUntilRewritten(TorcNode node)
    {
        _known.Check(node);
        using RespClient client = node.Connect();
        Wait.UntilHolds(() => client.Text("INFO", "persistence")!.ShouldContain("torc_encryption_outdated_files:0\r\n"));
        Wait.UntilHolds(() => node.Process.Errors.ShouldContain("encryption: all records on disk are"));
        node.Get("/metrics").ShouldContain("\ntorc_encryption_outdated_files 0");
        node.Process.Errors.ShouldNotContain("damage");
    }

    private TorcNode Node(string[] options) => new(0, _port, Data, ["--segment-bytes=1mb", "--shards=2", "--durability=everysec", .. options]);

    private void Run(string[] options, Action<TorcNode> work)
    {
        using TorcNode node = Node(options);
        node.Restart();
        work(node);
        if (node.IsRunning)
            node.StopCleanly();
    }

    private string StartupError(int exitCode, params string[] options)
    {
        using TorcNode node = Node(options);
        node.Start();
        node.Process.WaitForExit().ShouldBe(exitCode, node.Process.Errors);
        return node.Process.Errors.Split('\n').Where(static line => line.Length > 0 && !line.Contains("maxclients")).ShouldHaveSingleItem();
    }

    private uint FormatOfDirectory() => BitConverter.ToUInt32(File.ReadAllBytes(Path.Combine(Data, IdentityFile.FileName)), FormatOffset);

    private IEnumerable<string> Files() => Directory.GetFiles(Data, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal);

    /// <summary>
    /// Returns the files that contain a key name, a field name, or a fragment of any of 100 sampled values.
    /// </summary>
    private List<string> FilesWithPlaintext()
    {
        byte[][] wanted = [.. Enumerable.Range(0, 100).Select(index => _known.Value(index * 30)[500..516]).Append(Canary).Select(Encoding.ASCII.GetBytes)];
        return [.. Files().Where(file => File.ReadAllBytes(file) is var bytes && wanted.Any(text => bytes.AsSpan().IndexOf(text) >= 0))];
    }

    /// <summary>Hashes all files except LOCK, in which every attempt to start records its process ID.</summary>
    private string Fingerprint() =>
        string.Join('\n', Files().Where(static file => Path.GetFileName(file) != "LOCK")
            .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"));
}
