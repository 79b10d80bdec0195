namespace Torc.SystemTests.Faults;

/// <summary>The commands that an <see cref="AlternatingClient"/> uses for its counter.</summary>
/// <param name="Add">A command that adds one and returns the new count.</param>
/// <param name="Read">A command that returns the count.</param>
internal sealed record TestCounterCommands(string[] Add, string[] Read)
{
    internal static readonly TestCounterCommands ByIncrement = new(["INCR", "counted"], ["GET", "counted"]);
}
