using System.Numerics;
using Torc.Search.Indexing;
using Torc.Search.Tables;

namespace Torc.Search.Matching;

/// <summary>
/// Phrases, SLOP and INORDER: whether the words of some clauses stand close together in a document. Stop words take no place.
/// Two values, of one field or of two, are a hundred places apart.
/// </summary>
internal sealed class Proximity
{
    private const int PlacesBetweenValues = 100;

    /// <summary>For each field: who looks for words in it, the field's place there, and the bit of the clause.</summary>
    private readonly (TermField Field, (TermsMatcher Matcher, int Place, ulong Bit)[] Lookers)[] _fields;
    private readonly long[] _places;
    private readonly long _slop;
    private readonly bool _isInOrder;
    private readonly Allowance _allowance;

    private Proximity(TermsMatcher[][] clauses, int? slop, bool isInOrder, Allowance allowance)
    {
        _fields = [.. clauses
            .SelectMany((matchers, index) => matchers.SelectMany(matcher => matcher.Fields.Select((field, place) => (field, Looker: (matcher, place, 1UL << index)))))
            .GroupBy(found => found.field, found => found.Looker)
            .OrderBy(group => group.Key.Field.Number)
            .Select(group => (group.Key, group.ToArray()))];
        (_places, _slop, _isInOrder, _allowance) = (new long[clauses.Length], slop ?? long.MaxValue, isInOrder, allowance);
    }

    /// <summary>Of those children that are words, or unions of words; null if they are fewer than two.</summary>
    public static Proximity? Of(Matcher[] children, int? slop, bool isInOrder, Allowance allowance)
    {
        TermsMatcher[][] clauses = [.. children.Select(WordsOf).OfType<TermsMatcher[]>()];
        return clauses.Length > 1 ? new Proximity(clauses, slop, isInOrder, allowance) : null;
    }

    public void Keep(Window window)
    {
        foreach (int id in window)
        {
            if (_allowance.Defers(id))
                return;
            if (!Holds(id))
                window.Remove(id);
        }
    }

    private static TermsMatcher[]? WordsOf(Matcher matcher) => matcher switch
    {
        TermsMatcher { Fields: [TextField, ..] } words => [words],
        OrMatcher union when union.Children.Select(WordsOf).ToArray() is var all && !all.Contains(null) => [.. all.SelectMany(words => words!)],
        _ => null,
    };

    private bool Holds(int id)
    {
        Array.Fill(_places, -1);
        long place = 0;
        foreach ((TermField field, (TermsMatcher Matcher, int Place, ulong Bit)[] lookers) in _fields)
        {
            ReadOnlySpan<int> terms = field.Lists[id];
            _allowance.Work -= (1 + terms.Length / 2) * (long)lookers.Length;
            foreach ((TermsMatcher matcher, _, _) in lookers)
                matcher.Refresh();
            foreach (int term in terms)
            {
                place += term == TermField.Gap ? PlacesBetweenValues : 1;
                ulong clauses = 0;
                foreach ((TermsMatcher matcher, int at, ulong bit) in term == TermField.Gap ? [] : lookers)
                    clauses |= matcher.Likeness(at, term, id) > 0 ? bit : 0;
                if (clauses != 0 && Start(clauses, place) is long start and >= 0 && place - start + 1 - _places.Length <= _slop)
                    return true;
            }
            place += PlacesBetweenValues;
        }
        return false;
    }

    /// <summary>
    /// Notes that these clauses have a word here. Returns the latest place from which on all have had one, or -1.
    /// In order, a clause's entry is where the latest chain of words that ends with it began; else it is where its own last word was.
    /// </summary>
    private long Start(ulong clauses, long place)
    {
        for (ulong rest = clauses; rest != 0;)
        {
            int index = BitOperations.Log2(rest);
            _places[index] = _isInOrder && index > 0 ? _places[index - 1] : place;
            rest &= ~(1UL << index);
        }
        return _isInOrder ? _places[^1] : _places.Min();
    }
}
