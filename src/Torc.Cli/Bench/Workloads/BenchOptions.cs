using Torc.Cli.Bench.Keys;
using Torc.Cli.Client;
using Torc.Platform.Settings;
using Torc.Platform.Tls;

namespace Torc.Cli.Bench.Workloads;

/// <summary>The wire protocol of the benchmarked servers.</summary>
internal enum BenchProtocol
{
    Resp,
    Memcached,
    Etcd,
}

/// <summary>
/// The options of <c>torc bench</c>. <see cref="Validate"/> rejects invalid values before anything is sent.
/// </summary>
internal sealed record BenchOptions
{
    internal const int ConnectionsMax = 10_000;
    internal const int ThreadsMax = 256;
    internal const int PipelineMax = 10_000;
    internal const int ValueBytesMax = 16 * 1024 * 1024;

    /// <summary>An etcd request is sent as one HTTP/2 frame, which holds at most 16,384 bytes.</summary>
    private const int EtcdValueBytesMax = 16_000;
    internal const long KeysMax = 999_999_999_999;
    internal const long RequestsMax = 1_000_000_000_000;
    internal const double SecondsMax = 7 * 24 * 3600;
    internal const double SecondsDefault = 10;

    internal required Workload Workload { get; init; }

    internal required KeyDistribution Distribution { get; init; }

    internal required IReadOnlyList<HostAndPort> Targets { get; init; }

    internal BenchProtocol Protocol { get; init; } = BenchProtocol.Resp;

    internal int Connections { get; init; } = 50;

    internal int Threads { get; init; } = 1;

    internal int Pipeline { get; init; } = 1;

    internal long Keys { get; init; } = 1_000_000;

    internal int ValueBytes { get; init; } = 100;

    /// <summary>The total number of operations, or 0 to run for <see cref="Seconds"/> instead.</summary>
    internal long Requests { get; init; }

    internal double Seconds { get; init; } = SecondsDefault;

    internal double WarmUpSeconds { get; init; }

    /// <summary>The target operations per second over all connections, or 0 for no limit.</summary>
    internal double Rate { get; init; }

    internal int WaitReplicas { get; init; }

    /// <summary>WAIT follows each operation instead of each pipeline.</summary>
    internal bool WaitAfterEachOperation { get; init; }

    internal string Password { get; init; } = "";

    /// <summary>The user to authenticate as, or empty for the default user.</summary>
    internal string User { get; init; } = "";

    /// <summary>The TLS configuration, or null for plaintext connections.</summary>
    internal TlsClient? Tls { get; init; }

    /// <summary>The limit for connecting and logging in; 0 means no limit.</summary>
    internal int TimeoutMs { get; init; } = ConnectionOptions.DefaultTimeoutMs;

    internal ulong Seed { get; init; } = 1;

    internal bool PreloadKeys { get; init; }

    /// <summary>Returns the options for preloading all keys, without a warm-up or a rate limit.</summary>
    internal BenchOptions ForLoading() => this with
    {
        Workload = Workload.Find(Workload.LoadName)!,
        Distribution = KeyDistribution.Uniform,
        Requests = Keys,
        WarmUpSeconds = 0,
        Rate = 0,
        PreloadKeys = false,
    };

    internal BenchOptions Validate()
    {
        CheckRange("connections", Connections, 1, ConnectionsMax);
        CheckRange("threads", Threads, 1, ThreadsMax);
        CheckRange("pipeline", Pipeline, 1, PipelineMax);
        CheckRange("keys", Keys, 1, KeysMax);
        CheckRange("value-bytes", ValueBytes, 0, ValueBytesMax);
        CheckRange("requests", Requests, 0, RequestsMax);
        CheckRange("seconds", Seconds, 0.001, SecondsMax);
        CheckRange("warm-up", WarmUpSeconds, 0, SecondsMax);
        CheckRange("rate", Rate, 0, 1e9);
        CheckRange("wait-replicas", WaitReplicas, 0, 9);
        if (Threads > Connections)
            throw new SettingException($"--threads {Threads} is more than --connections {Connections}. Each thread needs a connection of its own.");
        if (Targets.Count > Connections)
            throw new SettingException(
                $"--connections {Connections} is less than the {Targets.Count} targets. "
                    + "Use at least one connection for each.");
        if (Protocol != BenchProtocol.Resp)
            CheckNonRespOptions();
        return this;
    }

    private void CheckNonRespOptions()
    {
        string name = Protocol.ToString().ToLowerInvariant();
        if (Workload.Scans > 0)
            throw new SettingException(
                $"--workload {Workload.Name} reads several keys at once, which --protocol {name} does not support. "
                    + "Choose another workload.");
        if (WaitReplicas > 0 || Password.Length > 0)
            throw new SettingException($"--wait-replicas and --password are for --protocol resp, not for {name}.");
        if (Protocol == BenchProtocol.Etcd && Tls is not null)
            throw new SettingException("--protocol etcd does not support TLS. Omit --tls.");
        if (Protocol == BenchProtocol.Etcd && ValueBytes > EtcdValueBytesMax)
            throw new SettingException(
                $"--protocol etcd supports values of up to {EtcdValueBytesMax} bytes. Lower --value-bytes.");
        if (Protocol == BenchProtocol.Etcd && Pipeline > 1)
            throw new SettingException(
                "--protocol etcd sends one request at a time on a connection. "
                    + "Use --pipeline 1 and more --connections.");
    }

    private static void CheckRange(string name, double value, double min, double max)
    {
        if (!(value >= min && value <= max))
            throw new SettingException(FormattableString.Invariant($"--{name} {value} is not between {min} and {max}."));
    }
}
