namespace Torc.Simulator.Counters;

/// <summary>The clients' totals for one counter, which bound its final value.</summary>
internal sealed class Tally(string key)
{
    public string Key => key;

    /// <summary>The sum of the increments that were sent and not refused.</summary>
    public long Sent { get; set; }

    public long Acknowledged { get; set; }

    /// <summary>The counter's final value, or null until it has been read.</summary>
    public long? Found { get; set; }

    public override string ToString() => $"{key} is {Found}, with {Acknowledged} acknowledged and {Sent} sent";
}
