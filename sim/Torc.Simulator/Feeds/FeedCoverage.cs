namespace Torc.Simulator.Feeds;

/// <summary>Counts that show what one or more runs with feeds have exercised.</summary>
public sealed class FeedCoverage
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);

    public long this[string name] => _counts.GetValueOrDefault(name);

    public void Add(string name, long count = 1) => _counts[name] = this[name] + count;

    public void Add(FeedCoverage other)
    {
        foreach ((string name, long count) in other._counts)
            Add(name, count);
    }

    /// <summary>Formats the counts, grouped into lines by the first word of their names.</summary>
    public override string ToString() => string.Join('\n',
        from count in _counts
        let words = count.Key.Split(' ', 2)
        group $"{count.Value} {words[1]}" by words[0] into line
        select $"  {line.Key}: {string.Join(", ", line)}");
}
