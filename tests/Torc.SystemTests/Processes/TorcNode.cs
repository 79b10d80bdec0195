using System.Globalization;
using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>One node of a test: its addresses, its data directory, and the process that runs it now, if any.</summary>
internal sealed class TorcNode : IDisposable
{
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromMinutes(2);
    private static readonly HttpClient Http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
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

    /// <summary>The address on which the node listens.</summary>
    internal string Host { get; init; } = "127.0.0.1";

    /// <summary>The network namespace in which the node runs, or null for the test's own namespace.</summary>
    internal string? NetworkNamespace { get; init; }

    /// <summary>The file descriptor limit for the next start, or 0 to inherit the test's limit.</summary>
    internal int OpenFilesMax { get; set; }

    /// <summary>Environment variables for the next start, as NAME=VALUE.</summary>
    internal string[] Variables { get; set; } = [];

    /// <summary>The older release to run at the next start, or null for the current build.</summary>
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

    /// <summary>The command-line arguments after <c>serve</c>.</summary>
    internal IEnumerable<string> Arguments =>
    [
        $"--port={Port}", $"--peer-port={PeerPort}", $"--http-port={HttpPort}", .. ClusterPortOption,
        $"--data={Directory}", .. _arguments
    ];

    /// <summary>The node's ports as environment variables, for a process that this class does not start.</summary>
    internal Dictionary<string, string> PortVariables => new()
    {
        ["TORC_PORT"] = $"{Port}",
        ["TORC_PEER_PORT"] = $"{PeerPort}",
        ["TORC_HTTP_PORT"] = $"{HttpPort}",
        ["TORC_CLUSTER_PORT"] = $"{ClusterPort}"
    };

    /// <summary>The cluster level (feature version) that the node reports.</summary>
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

    /// <summary>Removes an option, starts the node, and waits until it is ready.</summary>
    internal void RestartWithout(string option)
    {
        _arguments = [.. _arguments.Where(argument => argument != option)];
        Restart();
    }

    /// <summary>Adds an option, starts the node, and waits until it is ready.</summary>
    internal void RestartWith(string option)
    {
        _arguments = [.. _arguments, option];
        Restart();
    }

    /// <summary>Adds or replaces an option for the next start.</summary>
    internal void SetOption(string name, object value) =>
        _arguments = [.. _arguments.Where(argument => argument.Split('=')[0] != $"--{name}"), $"--{name}={value}"];

    internal void Kill() => Process.Kill();

    internal void StopCleanly() =>
        Process.Stop().ShouldBe(0, $"node {Id} did not stop cleanly:{Environment.NewLine}{Process.Errors}");

    /// <summary>
    /// Waits for <c>/readyz</c>. The timeout is long, because a killed node must catch up first, possibly under load
    /// and on a busy machine.
    /// </summary>
    internal void WaitUntilReady()
    {
        Wait.Until($"node {Id} to be ready", () => Process.HasExited || TryGet("/readyz") is (HttpStatusCode.OK, _),
            ReadyTimeout, () => Process.Errors);
        Process.HasExited.ShouldBeFalse($"node {Id} ended:{Environment.NewLine}{Process.Errors}");
    }

    internal RespClient Connect() => new(Port, Host);

    /// <summary>Sends an HTTP GET to the node and returns the body. Throws unless the status is 200.</summary>
    internal string Get(string path) => TryGet(path) is (HttpStatusCode.OK, string text)
        ? text
        : throw new IOException($"GET {path} of node {Id} failed");

    public void Dispose() => _process?.Dispose();

    /// <summary>Sends an HTTP GET, and returns the status and body, or null if there was no response.</summary>
    internal (HttpStatusCode, string)? TryGet(string path)
    {
        try
        {
            using HttpResponseMessage response =
                Http.Send(new HttpRequestMessage(HttpMethod.Get, $"http://{Host}:{HttpPort}{path}"));
            using var reader = new StreamReader(response.Content.ReadAsStream());
            return (response.StatusCode, reader.ReadToEnd());
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException or IOException)
        {
            return null;
        }
    }
}
