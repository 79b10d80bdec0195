namespace Torc.SystemTests.Faults;

/// <summary>How an <see cref="AlternatingClient"/> counts.</summary>
/// <param name="Add">A command that adds one and returns the new count.</param>
/// <param name="Read">A command that returns the count.</param>
internal sealed record Counting(string[] Add, string[] Read)
{
    internal static readonly Counting ByIncrement = new(["INCR", "counted"], ["GET", "counted"]);
}
