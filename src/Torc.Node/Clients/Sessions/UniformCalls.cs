using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// A connection's latest consecutive calls of one command, counted since the connection was last idle.
/// </summary>
/// <remarks>
/// The first calls wait here until <see cref="CommandScheduler"/> knows how to run them: as a lone command,
/// concurrently as a bulk load, or in order with the commands around them (the ordered pipeline). Waiting avoids having
/// to parse ahead. The count continues across reads from the socket, so a bulk load may arrive in pieces.
/// </remarks>
internal sealed class UniformCalls
{
    /// <summary>
    /// The number of consecutive calls that counts as a bulk load (<see cref="PipelineOrder.Bulk"/>). Such calls may
    /// overlap, whereas those of the ordered pipeline take effect in the order in which they were sent.
    /// </summary>
    private const int BulkCallsMin = 8;

    /// <summary>
    /// The same for updates of one replicated key. They cannot overlap anyway, and in the ordered pipeline they share
    /// one round trip.
    /// </summary>
    private const int OneKeyBulkCallsMin = 128;

    private CommandSpec? _spec;
    private ulong? _onlyKeyHash; // of the key that all calls update, if there is one
    private long _lastCommandNumber;
    private int _count;
    private bool _mayBeBulk;

    /// <summary>The calls that have neither started nor joined the ordered pipeline.</summary>
    public List<Request> Waiting { get; } = [];

    /// <summary>
    /// Whether some calls have started outside the ordered pipeline, which implies that all commands before the first
    /// call have run.
    /// </summary>
    public bool HaveStarted { get; set; }

    public bool AreBulk => _mayBeBulk && _count >= (_onlyKeyHash is null ? BulkCallsMin : OneKeyBulkCallsMin);

    public bool AreContinuedBy(Request request) =>
        request.CommandSequence == _lastCommandNumber + 1 && ReferenceEquals(request.Spec, _spec);

    /// <summary>Counts a call, or starts again if it does not continue the earlier ones.</summary>
    public void Count(Request request, bool isReplicated)
    {
        if (!AreContinuedBy(request))
        {
            Reset();
            _spec = request.Spec;
        }
        bool mayHaveOneKey = isReplicated && request.Kind == CommandKind.ReadModifyWrite
            && (_count == 0 || (_onlyKeyHash is not null && _count < OneKeyBulkCallsMin));
        ulong? keyHash = mayHaveOneKey ? KeyHashOf(request) : null;
        _onlyKeyHash = _count == 0 || keyHash == _onlyKeyHash ? keyHash : null;
        _lastCommandNumber = request.CommandSequence;
        _count = Math.Min(_count + 1, OneKeyBulkCallsMin);
        _mayBeBulk = request.Order != PipelineOrder.Strict;
    }

    public void Reset()
    {
        _count = 0;
        HaveStarted = false;
    }

    /// <summary>The request has not been routed yet, so it does not know its key.</summary>
    private static ulong KeyHashOf(Request request) =>
        StableHash.Hash64(request.Arguments[request.Spec.FirstKeyIn(request.Arguments)]);
}
