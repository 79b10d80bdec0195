using System.Collections.Immutable;

namespace Torc.Simulator.Paging;

internal enum CollectionKind
{
    Hash,
    Set,
    SortedSet,
    List,
    Stream,
    Series,

    /// <summary>A stream's consumer group. An element is a pending entry and its consumer. It must come last.</summary>
    PendingEntries,
}

/// <summary>A field and its value, a member and its score, an entry's ID, or a sample's time and value.</summary>
internal readonly record struct Element(int Name, int Value);

/// <summary>The model of a collection of any kind.</summary>
/// <param name="Elements">Sorted by name, except in a list or a sorted set, which have their own orders.</param>
/// <param name="LastId">The greatest ID that a stream has had.</param>
internal sealed record CollectionState(ImmutableArray<Element> Elements, int LastId)
{
    public static CollectionState Empty { get; } = new([], 0);

    public bool Equals(CollectionState? other) => other?.LastId == LastId && other.Elements.SequenceEqual(Elements);

    public override int GetHashCode() => HashCode.Combine(Elements.Length, LastId);

    public CollectionState With(IEnumerable<Element> elements) => this with { Elements = [.. elements] };

    public CollectionState Without(Func<Element, bool> isRemoved) => With(Elements.Where(each => !isRemoved(each)));

    /// <summary>Adds or replaces elements by name.</summary>
    public CollectionState Put(Element[] added, bool byValue = false) => With(
        added.UnionBy(Elements, static each => each.Name).OrderBy(each => (byValue ? each.Value : 0, each.Name)));
}
