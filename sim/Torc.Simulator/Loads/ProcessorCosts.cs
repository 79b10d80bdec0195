using System.Globalization;

namespace Torc.Simulator.Loads;

/// <summary>
/// The CPU cost model of a simulated single-core node. The defaults are fitted to the <c>memory</c> and <c>quorum</c>
/// scenarios of bench/compare. On one node, a SET costs 12.1, 1.60 and 1.05 µs in pipelines of 1, 16 and 64 commands,
/// which gives 0.9 µs per command and 11.2 µs for a socket read plus a write. On three nodes, a SET costs 9.0 µs in
/// pipelines of 16, and needs four peer messages.
/// </summary>
public sealed record ProcessorCosts
{
    /// <summary>The cost of one socket read or write.</summary>
    public double SocketMicros { get; init; } = 5.6;

    /// <summary>The cost of running a client's request on a shard.</summary>
    public double CommandMicros { get; init; } = 0.9;

    /// <summary>
    /// The cost of sending and receiving a peer message. The receiver is charged for both, which evens out because
    /// nearly every message has a reply.
    /// </summary>
    public double MessageMicros { get; init; } = 1.4;

    /// <summary>
    /// Parses three comma-separated costs, in the order in which <c>bench/compare calibration</c> prints them.
    /// </summary>
    public static ProcessorCosts? TryParse(string text)
    {
        double[] micros = Array.ConvertAll(
            text.Split(','),
            static word => double.TryParse(word, CultureInfo.InvariantCulture, out double cost) ? cost : 0);
        return micros.Length == 3 && micros.All(static cost => cost is >= 0.1 and <= 1_000)
            ? new() { SocketMicros = micros[0], CommandMicros = micros[1], MessageMicros = micros[2] }
            : null;
    }

    /// <summary>
    /// Multiplies all costs by a factor. A slower CPU is saturated by fewer requests, which makes it feasible to
    /// simulate a whole day.
    /// </summary>
    public ProcessorCosts Times(double factor) =>
        new() { SocketMicros = SocketMicros * factor, CommandMicros = CommandMicros * factor, MessageMicros = MessageMicros * factor };
}
