using System.Globalization;
using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>One node of a test: its addresses, its data directory, and the process that runs it now, if any.</summary>
internal sealed class TorcNode : IDisposable
{
    private static readonly TimeSpan ReadyPatience = TimeSpan.FromMinutes(2);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
    private IReadOnlyList<string> _arguments;
    private TorcProcess? _process;

    internal TorcNode(int id, int port, string directory, IReadOnlyList<string> arguments)
    {
        Id = id;
        Port = port;
        Directory = directory;
        _arguments = arguments;
    }

    internal int Id { get; }

    /// <summary>Where its ports are.</summary>
    internal string Host { get; init; } = "127.0.0.1";

    /// <summary>The network namespace that its process runs in; null: this one's.</summary>
    internal string? NetworkNamespace { get; init; }

    /// <summary>File descriptors that its next process may have; 0: as many as this one.</summary>
    internal int OpenFilesMax { get; set; }

    /// <summary>Environment variables for its next process, as NAME=VALUE.</summary>
    internal string[] Variables { get; set; } = [];

    /// <summary>What its next process runs instead of this version.</summary>
    internal ReleasedBuild? Released { get; set; }

    /// <summary>The port for Redis clients.</summary>
    internal int Port { get; }

    internal int PeerPort => Port + 1;

    internal int HttpPort => Port + 2;

    internal string Directory { get; }

    /// <summary>The port for cluster clients.</summary>
    internal int ClusterPort => Port + 3;

    internal bool IsRunning => _process is { HasExited: false };

    internal TorcProcess Process => _process ?? throw new InvalidOperationException($"node {Id} was not started");

    /// <summary>Everything after <c>serve</c> on its command line.</summary>
    internal IEnumerable<string> Arguments =>
        [$"--port={Port}", $"--peer-port={PeerPort}", $"--http-port={HttpPort}", .. ClusterPortOption, $"--data={Directory}", .. _arguments];

    /// <summary>Its ports, for a process that is started in another way.</summary>
    internal Dictionary<string, string> PortVariables =>
        new() { ["TORC_PORT"] = $"{Port}", ["TORC_PEER_PORT"] = $"{PeerPort}", ["TORC_HTTP_PORT"] = $"{HttpPort}", ["TORC_CLUSTER_PORT"] = $"{ClusterPort}" };

    /// <summary>The cluster level that it runs at.</summary>
    internal int Level
    {
        get
        {
            const string Field = "torc_level:";
            using RespClient client = Connect();
            string line = client.Text("INFO", "cluster")!.Split("\r\n")
                .Single(static line => line.StartsWith(Field, StringComparison.Ordinal));
            return int.Parse(line.AsSpan(Field.Length), CultureInfo.InvariantCulture);
        }
    }

    private string[] ClusterPortOption => Released is { HasClusterPort: false } ? [] : [$"--cluster-port={ClusterPort}"];

    internal void Start()
    {
        _process?.Dispose();
        _process = TorcProcess.Serve(Arguments, NetworkNamespace, OpenFilesMax, Released?.FindProgram(), Variables);
    }

    internal void Restart()
    {
        Start();
        WaitUntilReady();
    }

    /// <summary>Starts without an option that it had.</summary>
    internal void RestartWithout(string without)
    {
        _arguments = [.. _arguments.Where(argument => argument != without)];
        Restart();
    }

    /// <summary>Starts with an option more.</summary>
    internal void RestartWith(string with)
    {
        _arguments = [.. _arguments, with];
        Restart();
    }

    /// <summary>Adds or replaces an option for the next start.</summary>
    internal void SetOption(string name, object value) =>
        _arguments = [.. _arguments.Where(argument => argument.Split('=')[0] != $"--{name}"), $"--{name}={value}"];

    internal void Kill() => Process.Kill();

    internal void StopCleanly() => Process.Stop().ShouldBe(0, $"node {Id} did not stop cleanly:{Environment.NewLine}{Process.Errors}");

    /// <summary>One that was killed catches up first, perhaps under load and with what other nodes leave of the processors.</summary>
    internal void WaitUntilReady()
    {
        Wait.Until($"node {Id} to be ready", () => Process.HasExited || TryGet("/readyz") is (HttpStatusCode.OK, _), ReadyPatience, () => Process.Errors);
        Process.HasExited.ShouldBeFalse($"node {Id} ended:{Environment.NewLine}{Process.Errors}");
    }

    internal RespClient Connect() => new(Port, Host);

    /// <summary>What its HTTP door answers.</summary>
    internal string Get(string path) => TryGet(path) is (HttpStatusCode.OK, string text)
        ? text
        : throw new IOException($"GET {path} of node {Id} failed");

    public void Dispose() => _process?.Dispose();

    /// <summary>The answer's code and text; null when there was none.</summary>
    internal (HttpStatusCode, string)? TryGet(string path)
    {
        try
        {
            using HttpResponseMessage response = Http.Send(new HttpRequestMessage(HttpMethod.Get, $"http://{Host}:{HttpPort}{path}"));
            using var reader = new StreamReader(response.Content.ReadAsStream());
            return (response.StatusCode, reader.ReadToEnd());
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or IOException)
        {
            return null;
        }
    }
}
