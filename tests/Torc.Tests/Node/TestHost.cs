using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node;

/// <summary>A stub of the server process, which returns fixed values and records requested cluster changes.</summary>
internal sealed class TestHost : INodeHost
{
    private long _nanos;

    /// <summary>How far <see cref="ClockNanos"/> advances each time that it is read.</summary>
    public long NanosPerReading { get; init; }

    public long ClockNanos => _nanos += NanosPerReading;

    public long ThreadCpuNanos => ClockNanos;

    public ProcessDescription Process { get; } = new("0.0.0", 1, 6379, 0, 0, 0, 1, 0, 0, "test", "", "");

    public TrafficDescription Traffic { get; } = new(0, 0, 0, 0, 0, 0, 0, []);

    public StorageDescription Storage { get; init; } = new("memory", "always", 0, 0, 0, 0, 0, 0, 0, 0, 0, false, 0);

    public IReadOnlyList<ClientDescription> Clients { get; } = [];

    public IReadOnlyDictionary<string, string> Configuration { get; } = new Dictionary<string, string>();

    public string? Configure(IReadOnlyList<KeyValuePair<string, string>> changes) => "no settings here";

    public string? RewriteConfiguration() => "no settings here";

    public IReadOnlyList<byte[]> Passwords => [];

    public Session? FindSession(long clientId) => null;

    public bool Unblock(long clientId, bool withError) => false;

    public bool Kill(long clientId) => false;

    /// <summary>The cluster changes that commands have requested. A request's ID is its index here plus one.</summary>
    public List<OperatorRequest> RequestedChanges { get; } = [];

    public long LastChangeRequested => RequestedChanges.Count;

    public long RequestChange(OperatorRequest wish)
    {
        RequestedChanges.Add(wish);
        return RequestedChanges.Count;
    }

    public void Stop(string reason)
    {
    }

    public void ResetStatistics()
    {
    }
}
