namespace Torc.Simulator.Paging;

/// <summary>
/// The states that a collection with a single writer may have. A write without a reply may take effect at any later
/// time, or never, so each state also records which of those writes it includes.
/// </summary>
internal sealed class PossibleStates
{
    private const int UnansweredMax = 4, StatesMax = 200;

    private readonly List<Func<CollectionState, CollectionState>> _unanswered = [];
    private HashSet<(CollectionState State, int Included)> _states = [(CollectionState.Empty, 0)];

    /// <summary>
    /// Whether there are too many possible states to track, so that the client should switch to a new key.
    /// </summary>
    public bool IsTooUncertain => _unanswered.Count >= UnansweredMax || _states.Count > StatesMax;

    public bool MayBeEmpty => Reachable().Any(static possible => possible.State.Elements.IsEmpty);

    public bool MayBeEmptyAfter(Func<CollectionState, CollectionState> write) =>
        Reachable().Any(possible => write(possible.State).Elements.IsEmpty);

    public CollectionState Any => _states.First().State;

    public void OnAcknowledged(Func<CollectionState, CollectionState> write) =>
        _states = [.. Reachable().Select(possible => (write(possible.State), possible.Included))];

    public void OnUnanswered(Func<CollectionState, CollectionState> write) => _unanswered.Add(write);

    /// <summary>The value has moved to a new key, which the unanswered writes cannot reach any more.</summary>
    public void OnMoved()
    {
        _states = [.. Reachable().Select(static possible => (possible.State, 0))];
        _unanswered.Clear();
    }

    /// <summary>Keeps the states that explain a read. Returns false, and changes nothing, if none does.</summary>
    public bool TryNarrow(Func<CollectionState, bool> explains)
    {
        HashSet<(CollectionState, int)> left = [.. Reachable().Where(possible => explains(possible.State))];
        _states = left.Count > 0 ? left : _states;
        return left.Count > 0;
    }

    private HashSet<(CollectionState State, int Included)> Reachable()
    {
        HashSet<(CollectionState, int)> reached = [];
        var unvisited = new Queue<(CollectionState State, int Included)>(_states);
        while (unvisited.TryDequeue(out (CollectionState State, int Included) next))
        {
            if (!reached.Add(next))
                continue;
            for (int write = 0; write < _unanswered.Count; write++)
            {
                if ((next.Included & (1 << write)) == 0
                    && _unanswered[write](next.State) is var after && after != next.State)
                    unvisited.Enqueue((after, next.Included | (1 << write)));
            }
        }
        return reached;
    }
}
