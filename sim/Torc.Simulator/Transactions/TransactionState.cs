namespace Torc.Simulator.Transactions;

/// <summary>The values of a group's keys. The search for a serial order stores this state as a single string.</summary>
internal sealed class TransactionState
{
    private readonly SortedDictionary<string, string> _entries = new(StringComparer.Ordinal);

    public TransactionState(string? text)
    {
        foreach (string entry in text?.Split(' ') ?? [])
            _entries.Add(entry[..entry.IndexOf('=')], entry[(entry.IndexOf('=') + 1)..]);
    }

    public string? this[string key]
    {
        get => _entries.GetValueOrDefault(key);
        set
        {
            if (string.IsNullOrEmpty(value))
                _entries.Remove(key);
            else
                _entries[key] = value;
        }
    }

    /// <summary>Serializes the state. Returns null if no key exists.</summary>
    public override string? ToString() =>
        _entries.Count == 0 ? null : string.Join(' ', _entries.Select(static entry => $"{entry.Key}={entry.Value}"));
}
