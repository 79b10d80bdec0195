namespace Torc.SystemTests.Faults;

/// <summary>The commands that an <see cref="AlternatingClient"/> uses for its counter.</summary>
/// <param name="Add">A command that adds one and returns the new count.</param>
/// <param name="Read">A command that returns the count.</param>
internal sealed record Counting(string[] Add, string[] Read)
{
    internal static readonly Counting ByIncrement = new(["INCR", "counted"], ["GET", "counted"]);
}
