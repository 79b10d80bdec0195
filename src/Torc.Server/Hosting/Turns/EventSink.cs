using Torc.Node;
using Torc.Server.Platform.Logging;

namespace Torc.Server.Hosting.Turns;

/// <summary>Converts the engine's events into counters and log messages. Thread-safe.</summary>
internal sealed class EventSink(ILogger log)
{
    private readonly ILogger _log = log;

    /// <summary>
    /// The event kinds that the server counts. The excluded kinds are emitted only for the simulator's checkers.
    /// </summary>
    private static readonly NodeEventKind[] Kinds = [.. Enum.GetValues<NodeEventKind>()
        .Where(static kind => kind is not (NodeEventKind.Stamped or NodeEventKind.LevelMet))];

    private readonly long[] _counts = new long[(int)Enum.GetValues<NodeEventKind>().Max() + 1];

    internal IEnumerable<(NodeEventKind Kind, long Count)> Counts => Kinds.Select(kind => (kind, Interlocked.Read(ref _counts[(int)kind])));

    /// <summary>
    /// Counts and logs a batch of events. <see cref="NodeEventKind.PeerDown"/> is only counted here, because
    /// <c>PeerDownLog</c> logs it with its reason.
    /// </summary>
    internal void Take(List<NodeEvent> events)
    {
        int incomplete = 0;
        foreach (NodeEvent happened in events)
        {
            Interlocked.Increment(ref _counts[(int)happened.Kind]);
            if (happened.Kind == NodeEventKind.PartitionIncomplete)
                incomplete++;
            else
                Log(happened);
        }
        if (incomplete > 0)
            _log.PartitionsIncomplete(string.Join(", ", events
                .Where(static happened => happened.Kind == NodeEventKind.PartitionIncomplete)
                .Select(static happened => happened.Partition)));
    }

    private void Log(in NodeEvent happened)
    {
        switch (happened.Kind)
        {
            case NodeEventKind.Formed:
                _log.Formed(happened.Detail ?? "");
                break;
            case NodeEventKind.MapAdvanced:
                _log.MapAdvanced(happened.Detail ?? "");
                break;
            case NodeEventKind.VotersRecovered:
                _log.VotersRecovered(happened.Detail ?? "");
                break;
            case NodeEventKind.FailedOver:
                _log.FailedOver(happened.Detail ?? "");
                break;
            case NodeEventKind.SplitBrain:
                _log.SplitBrain(happened.Detail ?? "");
                break;
            case NodeEventKind.Removed:
                _log.Removed(happened.Node, happened.Detail ?? "");
                break;
            case NodeEventKind.Replaced:
                _log.Replaced(happened.Node, happened.Detail ?? "");
                break;
            case NodeEventKind.LogWentBack:
                _log.LogWentBack(happened.Detail ?? "");
                break;
            case NodeEventKind.DiskSlow:
                _log.DiskSlow(happened.Count);
                break;
            case NodeEventKind.DiskFast:
                _log.DiskFast(happened.Count);
                break;
            case NodeEventKind.PeerUp:
                _log.PeerUp(happened.Node);
                break;
            case NodeEventKind.PeerRefused:
                _log.PeerMessageRefused(happened.Node, happened.Detail ?? "");
                break;
            case NodeEventKind.DamagedRead:
                _log.DamagedRead(happened.Detail ?? "", happened.Partition);
                break;
            case NodeEventKind.HintsDelivered:
                _log.HintsDelivered(happened.Node);
                break;
            case NodeEventKind.HintsDiscarded:
                _log.HintsDiscarded(happened.Count, happened.Partition);
                break;
            case NodeEventKind.HintBudgetSpent:
                _log.HintBudgetSpent(happened.Node, happened.Detail ?? "");
                break;
            case NodeEventKind.FeedDelayed:
                _log.FeedDelayed(happened.Detail ?? "");
                break;
            case NodeEventKind.PlacementWarning:
                _log.PlacementWarning(happened.Detail ?? "");
                break;
            default:
                break;
        }
    }
}
