using Torc.Simulator.Checkers;
using Elements = System.Collections.Generic.Dictionary<string, string>;

namespace Torc.Simulator.Feeds;

/// <summary>
/// Replays each key's change feed entries. Each entry's old value must match the result of the earlier entries, and the
/// final result must match the store. The versions of the entries must rise.
/// </summary>
internal static class ReplayChecker
{
    public const int Invariant = 30;

    public static IEnumerable<Violation> Check(FeedAudit audit, bool hasSnapshot) =>
        from stored in audit.Values
        let problem = Replay(audit.EntriesByKey[stored.Key], stored.Value, hasSnapshot)
        where problem is not null
        select new Violation(Invariant, problem, stored.Key);

    public static Elements ByIndex(IEnumerable<string> list) =>
        list.Index().ToDictionary(static element => $"{element.Index}", static element => element.Item);

    private static string? Replay(IEnumerable<ReadEntry> entries, Elements stored, bool hasSnapshot)
    {
        // The value is unknown after a truncated entry, and until the snapshot has reached an existing key.
        Elements? value = hasSnapshot && entries.Any() ? null : [];
        string version = "";
        foreach (ReadEntry entry in entries)
        {
            // A snapshot changes nothing, so it may repeat a version.
            if (string.CompareOrdinal(entry.Version, version) < (entry.IsSnapshot ? 0 : 1))
                return $"the version of the entry {entry} does not follow {version}";
            version = entry.Version;
            if (value is not null && !entry.IsTruncated && !Follows(entry, value))
                return $"the entry {entry} does not follow from {Show(value)}";
            value = entry switch
            {
                { IsTruncated: true, Type: not "none" } => null,
                { HasFullValues: true } => entry.New,
                _ => value is null ? null : Apply(entry, value),
            };
        }
        if (value is null)
            return entries.Any(static entry => entry.IsTruncated) ? null : "no entry has the key's whole value";
        return AreEqual(value, stored) ? null : $"the replay ends with {Show(value)}, but the store has {Show(stored)}";
    }

    private static bool Follows(ReadEntry entry, Elements value)
    {
        if (entry.HasFullValues)
            return AreEqual(entry.IsSnapshot ? entry.New : entry.Old, value);
        bool fits = entry.Type == "list"
            ? entry.New.Keys.All(index => ReadEntry.Number(index) < value.Count - entry.Deleted.Count + entry.New.Count)
            : entry.New.Keys.Where(value.ContainsKey).All(entry.Old.ContainsKey);
        return fits && entry.Old.All(value.Contains) && entry.Deleted.Keys.All(entry.Old.ContainsKey);
    }

    private static Elements Apply(ReadEntry entry, Elements value)
    {
        IEnumerable<KeyValuePair<string, string>> kept = value.Where(pair => !entry.Deleted.ContainsKey(pair.Key));
        if (entry.Type != "list")
            return entry.New.UnionBy(kept, static pair => pair.Key).ToDictionary();
        List<string> list = [.. kept.Select(static pair => pair.Value)];
        foreach ((string index, string element) in entry.New)
            list.Insert((int)ReadEntry.Number(index), element);
        return ByIndex(list);
    }

    private static bool AreEqual(Elements one, Elements other) => one.Count == other.Count && one.All(other.Contains);

    private static string Show(Elements value) => value.Count == 0 ? "nothing" : string.Concat(value);
}
