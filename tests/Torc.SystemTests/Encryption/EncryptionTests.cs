using System.Security.Cryptography;
using System.Text;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Data;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Encryption;

/// <summary>End-to-end tests of encryption at rest.</summary>
public sealed class EncryptionTests : IDisposable
{
    private const string Telltale = "telltale";
    private const int FormatOffset = 8;

    private readonly TemporaryDirectory _root = new();
    private readonly int _port = FreePorts.Take(TorcCluster.PortsPerNode);
    private readonly KnownKeys _known = new(Telltale, 3_000, 1_000);
    private readonly string _first = RandomNumberGenerator.GetHexString(64), _second = RandomNumberGenerator.GetHexString(64);

    private string Data => _root.Sub("data");

    private string KeyFile => _root.Sub("keys");

    private string FileOption => $"--encryption-key-file={KeyFile}";

    public void Dispose() => _root.Dispose();

    [SystemFact]
    public void A_node_goes_from_clear_to_one_key_to_another_and_back_and_keeps_its_data()
    {
        Run([], node =>
        {
            _known.Write(node);
            WriteOtherKinds(node);
        });
        FilesInClear().ShouldNotBeEmpty();

        File.WriteAllLines(KeyFile, [_first]);
        Run([FileOption], node =>
        {
            node.Process.Errors.ShouldContain("unencrypted bytes");
            WaitUntilRewritten(node);
            WriteOtherKinds(node);
            node.Kill();
        });
        FilesInClear().ShouldBeEmpty();
        FormatOfDirectory().ShouldBe(Identity.EncryptedFormat);

        File.WriteAllLines(KeyFile, [_second, _first]);
        Run([$"--encryption-key-command=cat {KeyFile}"], WaitUntilRewritten);
        FilesInClear().ShouldBeEmpty();

        File.WriteAllLines(KeyFile, ["none", _second]);
        Run([FileOption], WaitUntilRewritten);
        Run([], node =>
        {
            _known.Check(node);
            using RespClient client = node.Connect();
            client.Call("HLEN", "hash").Integer.ShouldBe(2_000);
            client.Call("STRLEN", "long").Integer.ShouldBe(100_000 * Telltale.Length);
            node.Process.Errors.ShouldNotContain("damage");
        });
        FormatOfDirectory().ShouldBe(Identity.CurrentFormat);
    }

    [SystemFact]
    public void Without_its_key_a_node_says_why_in_one_line_and_changes_nothing()
    {
        File.WriteAllLines(KeyFile, [_first]);
        Run([$"--encryption-key-command=echo {_first}"], node =>
        {
            using RespClient client = node.Connect();
            client.Text("SET", Telltale, "value").ShouldBe("OK");
            client.Call("CONFIG", "GET", "encryption-key-command").Items[1].Text.ShouldBe("(set)");
            client.Text("CONFIG", "SET", "encryption-key-command", "true")!.ShouldContain("immutable");
            client.Text("CONFIG", "SET", "encryption-key-file", KeyFile)!.ShouldContain("immutable");
            (client.Text("INFO", "everything") + node.Get("/metrics") + node.Process.Errors).ShouldNotContain(_first);
        });
        string before = Fingerprint();
        File.WriteAllLines(_root.Sub("other"), [_second]);

        Refusal(ExitCode.Data).ShouldContain("but no key is configured");
        Refusal(ExitCode.Data, $"--encryption-key-file={_root.Sub("other")}")
            .ShouldMatch("is encrypted with key [0-9a-f]{16}, but .*other has only [0-9a-f]{16}");
        Refusal(ExitCode.Usage, $"--encryption-key-file={_root.Sub("missing")}").ShouldContain("does not exist");
        Refusal(ExitCode.Failed, "--encryption-key-command=exit 7").ShouldContain("exited with status 7");
        Refusal(ExitCode.Usage, FileOption, "--encryption-key-command=true").ShouldContain("both set");

        Fingerprint().ShouldBe(before);
        string[] firstSegments = Directory.GetFiles(Data, "segment-0000000000000001.*", SearchOption.AllDirectories);
        Tool.Run("dotnet", TorcProcess.Executable, "inspect", firstSegments[0]).Errors.ShouldContain("but no key is configured");
        string.Concat(firstSegments.Select(segment =>
            Tool.Run("dotnet", TorcProcess.Executable, "inspect", segment, FileOption).ShouldSucceed().Output))
            .ShouldContain(Telltale);
    }

    /// <summary>Writes a hash that is logged as incremental edits, and a string that is stored in chunks.</summary>
    private static void WriteOtherKinds(TorcNode node)
    {
        using RespClient client = node.Connect();
        string value = Telltale + Random.Shared.Next();
        for (int field = 0; field < 2_000; field++)
            client.Append("HSET", "hash", $"{Telltale}{field}", value);
        client.Flush();
        for (int field = 0; field < 2_000; field++)
            RespClient.IsError(client.ReadReply()).ShouldBeFalse();
        client.Text("SET", "long", string.Concat(Enumerable.Repeat(Telltale, 100_000))).ShouldBe("OK");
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

    private string Refusal(int exitCode, params string[] options)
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
    private List<string> FilesInClear()
    {
        byte[][] wanted = [.. Enumerable.Range(0, 100).Select(index => _known.Value(index * 30)[500..516]).Append(Telltale).Select(Encoding.ASCII.GetBytes)];
        return [.. Files().Where(file => File.ReadAllBytes(file) is var bytes && wanted.Any(text => bytes.AsSpan().IndexOf(text) >= 0))];
    }

    /// <summary>Hashes all files except LOCK, in which every attempt to start records its process ID.</summary>
    private string Fingerprint() =>
        string.Join('\n', Files().Where(static file => Path.GetFileName(file) != "LOCK")
            .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"));
}
