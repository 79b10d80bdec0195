using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>A Redis or Valkey server on loopback without persistence, used as a reference for Torc's replies.</summary>
internal sealed class RedisServer : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Process _process;

    internal RedisServer(params string[] options)
        : this(RedisBuild.Debian, options)
    {
    }

    internal RedisServer(RedisBuild build, params string[] options)
    {
        string cache = $"{Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)}/.cache";
        string program = Tool.Find(build switch
        {
            RedisBuild.Redis6 => $"{cache}/torc-redis6/bin/redis-server",
            RedisBuild.Redis8 => $"{cache}/torc-redis/bin/redis-server",
            RedisBuild.Valkey9 => $"{cache}/torc-valkey/bin/valkey-server",
            _ => "redis-server",
        });
        string[] arguments =
        [
            "--port", $"{Port}", "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", _directory.Path,
            .. options
        ];
        _process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        _ = _process.StandardOutput.ReadToEndAsync();
    }

    internal int Port { get; } = FreePorts.Take();

    /// <summary>Connects, retrying until the server accepts connections.</summary>
    internal RespClient Connect()
    {
        RespClient? client = null;
        Wait.Until("redis-server to take connections", () => RespClient.TryConnect(Port, out client));
        return client!;
    }

    internal void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        _directory.Dispose();
    }
}
