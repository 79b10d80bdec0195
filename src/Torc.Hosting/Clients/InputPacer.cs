using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

/// <summary>
/// Decides when a connection waits in its event loop's <see cref="InputBacklog"/>, a queue in which connections take
/// turns to submit commands. Only a connection that has used up its share of the node's limit on pipelined commands
/// starts a backlog. While there is one, other long pipelines join it, but short pipelines and single commands of any
/// size do not.
/// </summary>
internal struct InputPacer
{
    /// <summary>
    /// The commands that a connection may submit when its turn in the backlog comes. This amortizes the socket calls,
    /// and more would only make the other connections wait longer.
    /// </summary>
    internal const int CommandsPerTurn = 256;

    /// <summary>Roughly what replication adds to the size of a command.</summary>
    private const int CommandOverheadBytes = 64;

    private const int WaitingInputBytesMin = 4 << 10;
    private const int LongPipelineBytesMin = 16 << 10;
    private const int LongPipelineCommandsMin = 8;

    private State _state;

    private enum State
    {
        ShortPipeline,
        LongPipeline,
        ShareUsedUp,
        TakingTurn,
    }

    /// <summary>The most commands that the connection may take at once.</summary>
    internal static int CommandsMax(InputBacklog? backlog) =>
        backlog is { IsEmpty: false } ? CommandsPerTurn : int.MaxValue;

    /// <summary>
    /// The limit on in-flight commands from backlogged connections. It is half of the node's budget for pipelined
    /// commands, so that each connection's share of that budget stays large.
    /// </summary>
    internal static int InFlightMax(int pipelinedCommandsMax) => Math.Max(pipelinedCommandsMax / 2, CommandsPerTurn);

    /// <summary>Returns true if the caller has to wait in the backlog before it offers this input again.</summary>
    internal bool TryDefer(InputBacklog backlog, long inputBytes)
    {
        bool waits = inputBytes >= WaitingInputBytesMin
            && (_state == State.ShareUsedUp || (_state == State.LongPipeline && !backlog.IsEmpty));
        if (waits)
            _state = State.TakingTurn;
        return waits;
    }

    /// <summary>
    /// Records that the session has consumed input. The backlog is null on threads other than event loops.
    /// </summary>
    internal void OnTaken(InputBacklog? backlog, long bytes, long commands, bool isShareUsedUp)
    {
        long costBytes = bytes + (commands * CommandOverheadBytes);
        // The backlog grants turns while it has credit, which is counted in bytes and used up by each turn. Input that
        // skipped the queue adds credit, so the backlog cannot starve.
        if (_state == State.TakingTurn)
            backlog?.Charge(costBytes);
        else
            backlog?.OnBypassed(costBytes);
        if (isShareUsedUp)
            _state = State.ShareUsedUp;
        else if (commands >= LongPipelineCommandsMin && costBytes >= LongPipelineBytesMin)
            _state = State.LongPipeline;
        else
            _state = State.ShortPipeline;
    }
}
