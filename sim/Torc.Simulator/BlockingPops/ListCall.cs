using Torc.Simulator.Checkers;

namespace Torc.Simulator.BlockingPops;

/// <summary>A recorded push or blocking pop of one list element. Times are in virtual microseconds.</summary>
internal sealed class ListCall(int client, string[] lists, long invokedMicros)
{
    public int Client => client;

    public string[] Lists => lists;

    public long InvokedMicros => invokedMicros;

    /// <summary>The pushed element, or null if the call is a pop.</summary>
    public string? Pushed { get; init; }

    /// <summary>The popped element and the list that it came from.</summary>
    public (string List, string Element)? Taken { get; set; }

    public OperationOutcome Outcome { get; set; } = OperationOutcome.Pending;

    public long AnsweredMicros { get; set; } = long.MaxValue;

    /// <summary>Whether the outcome is unknown, so the call may or may not have taken effect.</summary>
    public bool IsOpen => Outcome is OperationOutcome.Pending or OperationOutcome.Unknown;

    public override string ToString() =>
        $"client {client} {(Pushed is null ? "waits for" : $"pushes {Pushed} to")} {string.Join(' ', lists)} at {invokedMicros} us: {Outcome} {Taken?.Element}";
}
