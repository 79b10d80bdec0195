using System.Globalization;

namespace Torc.Simulator.Loads;

/// <summary>
/// What a node's work costs its one processor, in microseconds. The defaults are fitted to the scenarios <c>memory</c> and <c>quorum</c> of
/// bench/compare. One node takes 12.1, 1.60 and 1.05 for a SET in pipelines of 1, 16 and 64: that is 0.9 for a command, and 11.2 for the
/// read and the write of a socket. Three nodes take 9.0 in pipelines of 16, for which they pass four messages.
/// </summary>
public sealed record ProcessorCosts
{
    /// <summary>For each socket that a round reads, and each that it writes.</summary>
    public double SocketMicros { get; init; } = 5.6;

    /// <summary>For a client's request that goes to a shard.</summary>
    public double CommandMicros { get; init; } = 0.9;

    /// <summary>For a message to a shard. The receiver pays for both sides, since nearly every message has an answer.</summary>
    public double MessageMicros { get; init; } = 1.4;

    /// <summary>Reads the three costs, separated by commas, as <c>bench/compare calibration</c> orders them.</summary>
    public static ProcessorCosts? TryParse(string text)
    {
        double[] micros = Array.ConvertAll(
            text.Split(','),
            static word => double.TryParse(word, CultureInfo.InvariantCulture, out double cost) ? cost : 0);
        return micros.Length == 3 && micros.All(static cost => cost is >= 0.1 and <= 1_000)
            ? new() { SocketMicros = micros[0], CommandMicros = micros[1], MessageMicros = micros[2] }
            : null;
    }

    /// <summary>A processor that is so many times slower, so that a day's load is few enough requests to simulate.</summary>
    public ProcessorCosts Times(double slower) =>
        new() { SocketMicros = SocketMicros * slower, CommandMicros = CommandMicros * slower, MessageMicros = MessageMicros * slower };
}
