using System.Numerics;
using Torc.Search.Indexing;
using Torc.Search.Queries;
using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>
/// Checks phrases, SLOP and INORDER: whether the children of an intersection occur close together in a document.
/// </summary>
/// <remarks>
/// A child occurs wherever one of its words does, but only the matching branches of a union count. A child without
/// words, such as a range, has no position and is ignored. Stop words take no position. Positions continue from one
/// field to the next in schema order, except in a phrase. The values of one field are 100 positions apart.
/// </remarks>
internal sealed class Proximity
{
    private const int PositionsBetweenValues = 100;

    private readonly Matcher[] _children;
    private readonly AndClause _clause;
    private readonly PartContents _contents;
    private readonly QueryBudget _budget;

    /// <summary>The query words to look for in each field, by field number.</summary>
    private readonly SortedList<int, List<QueryWord>> _wordsByField = [];

    private readonly List<TermsMatcher> _words = [];

    /// <summary>For each child that has words, the position that <see cref="SpanStart"/> describes.</summary>
    private readonly long[] _positions;

    /// <summary>Whether the words to look for depend on which branches of a union match the document.</summary>
    private readonly bool _dependsOnDocument;

    private int _childCount;

    private Proximity(Matcher[] children, AndClause clause, PartContents contents, QueryBudget budget)
    {
        _children = children;
        _clause = clause;
        _budget = budget;
        _contents = contents;
        _positions = new long[children.Length];
        _dependsOnDocument = children.Any(TracksBranches);
    }

    /// <summary>Null if fewer than two children have words.</summary>
    public static Proximity? TryCreate(Matcher[] children, AndClause clause, PartContents contents, QueryBudget budget) =>
        children.Where(HasWords).ToArray() is { Length: > 1 } withWords
            ? new Proximity(withWords, clause, contents, budget)
            : null;

    /// <summary>Whether a union mixes words with other clauses, so that it matters which branches match.</summary>
    public static bool NeedsBranchTracking(Matcher[] branches) => branches.Any(HasWords) && !branches.All(IsWord);

    /// <summary>
    /// Removes the documents whose words are too far apart or out of order from the window, a bitmap of candidate IDs.
    /// The child matchers must have just been evaluated on the same window.
    /// </summary>
    public void Filter(Window window)
    {
        foreach (int id in window)
        {
            if (_budget.ShouldDeferToNextStep(id))
                return;
            if (_dependsOnDocument || _childCount == 0)
                ChooseWords(id);
            if (_childCount > 1 && !IsSatisfied(id))
                window.Remove(id);
        }
    }

    private static bool IsWord(Matcher matcher) => matcher is TermsMatcher { Fields: [TextField, ..] };

    private static bool HasWords(Matcher matcher) =>
        IsWord(matcher) || (matcher is AndMatcher or OrMatcher && ((ParentMatcher)matcher).Children.Any(HasWords));

    private static bool TracksBranches(Matcher matcher) =>
        matcher is OrMatcher { TracksBranches: true }
        || (matcher is AndMatcher group && group.Children.Any(TracksBranches));

    private void ChooseWords(int id)
    {
        for (int index = 0; index < _wordsByField.Count; index++)
            _wordsByField.GetValueAtIndex(index).Clear();
        _childCount = 0;
        foreach (Matcher child in _children)
        {
            _words.Clear();
            if (!CollectWords(child, id))
                continue;
            foreach (TermsMatcher word in _words)
                AddWord(word, 1UL << _childCount);
            _childCount++;
        }
    }

    private void AddWord(TermsMatcher word, ulong child)
    {
        _budget.WorkLeft -= 2 * word.Fields.Length;
        for (int fieldIndex = 0; fieldIndex < word.Fields.Length; fieldIndex++)
        {
            if (!_wordsByField.TryGetValue(word.Fields[fieldIndex].Field.Number, out List<QueryWord>? words))
                _wordsByField.Add(word.Fields[fieldIndex].Field.Number, words = []);
            words.Add(new QueryWord(word, fieldIndex, child));
        }
    }

    /// <summary>Returns false, and collects nothing, if the clause matches the document without any word.</summary>
    private bool CollectWords(Matcher matcher, int id)
    {
        int before = _words.Count;
        _budget.WorkLeft--;
        if (IsWord(matcher))
            _words.Add((TermsMatcher)matcher);
        foreach (Matcher child in matcher is AndMatcher group ? group.Children : [])
            CollectWords(child, id);
        for (int branch = 0; matcher is OrMatcher union && branch < union.Children.Length; branch++)
        {
            if (union.MayHaveMatched(branch, id) && !CollectWords(union.Children[branch], id))
            {
                _words.RemoveRange(before, _words.Count - before);
                break;
            }
        }
        return _words.Count > before;
    }

    private bool IsSatisfied(int id)
    {
        Array.Fill(_positions, -1);
        long position = 0, previous = -1, slop = _clause.Slop ?? long.MaxValue;
        for (int index = 0; index < _wordsByField.Count; index++)
        {
            (int number, List<QueryWord> words) = (_wordsByField.GetKeyAtIndex(index), _wordsByField.GetValueAtIndex(index));
            ReadOnlySpan<int> terms = ((TextField)_contents.Fields[number]).TermsByDocument[id];
            _budget.WorkLeft -= (1 + terms.Length / 2) * (long)Math.Max(words.Count, 1);
            if (index > 0)
                position += PositionsBetween(_wordsByField.GetKeyAtIndex(index - 1), number, id);
            foreach (QueryWord word in words)
                word.Matcher.Refresh();
            foreach (int term in terms)
            {
                position += term == TermField.ValueSeparator ? PositionsBetweenValues : 1;
                ulong children = term == TermField.ValueSeparator ? 0 : ChildrenWith(term, words, id);
                if (children == 0)
                    continue;
                if (SpanStart(children, position, previous) is long start and >= 0 && position - start + 1 - _childCount <= slop)
                    return true;
                previous = position;
            }
        }
        return false;
    }

    /// <summary>The positions that the document's words take in the fields between these two.</summary>
    private long PositionsBetween(int firstField, int secondField, int id)
    {
        if (_clause.IsPhrase)
            return PositionsBetweenValues;
        long positions = 0;
        for (int number = firstField + 1; number < secondField; number++)
        {
            ReadOnlySpan<int> terms = _contents.Fields[number] is TextField text ? text.TermsByDocument[id] : default;
            _budget.WorkLeft -= 1 + terms.Length / 32;
            positions += terms.Length + terms.Count(TermField.ValueSeparator) * (PositionsBetweenValues - 1L);
        }
        return positions;
    }

    private static ulong ChildrenWith(int term, List<QueryWord> words, int id)
    {
        ulong children = 0;
        foreach (QueryWord word in words)
            children |= word.Matcher.Similarity(word.FieldOrdinal, term, id) > 0 ? word.Child : 0;
        return children;
    }

    /// <summary>
    /// Records that these children occur at the position. Returns the start of the shortest span that ends here and
    /// contains all children, or -1. If order matters, a child's entry is the start of the latest chain that ends with
    /// that child; otherwise it is the child's own last position.
    /// </summary>
    /// <param name="previous">The last position of any child. One word alone cannot be close to itself.</param>
    private long SpanStart(ulong children, long position, long previous)
    {
        for (ulong rest = children; rest != 0;)
        {
            int index = BitOperations.Log2(rest);
            _positions[index] = _clause.IsInOrder && index > 0 ? _positions[index - 1] : position;
            rest &= ~(1UL << index);
        }
        if (_clause.IsInOrder)
            return _positions[_childCount - 1];
        long start = previous;
        foreach (long last in _positions.AsSpan(0, _childCount))
            start = Math.Min(start, last);
        return start;
    }

    /// <param name="FieldOrdinal">The index of the field in the matcher's fields.</param>
    /// <param name="Child">The bit of the child that the word belongs to.</param>
    private readonly record struct QueryWord(TermsMatcher Matcher, int FieldOrdinal, ulong Child);
}
