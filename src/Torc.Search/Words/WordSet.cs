using System.Text;
using Torc.Base;

namespace Torc.Search.Words;

/// <summary>An immutable set of byte strings.</summary>
internal sealed class WordSet
{
    /// <summary>Lucene's default stop words, which Redis also uses.</summary>
    public static readonly WordSet EnglishStopWords = new(
        "a an and are as at be but by for if in into is it no not of on or such that the their then there these they this to was will with"
            .Split(' ').Select(Encoding.UTF8.GetBytes));

    private readonly HashSet<byte[]>.AlternateLookup<ReadOnlySpan<byte>> _lookup;
    private readonly int _longest;

    public WordSet(IEnumerable<byte[]> words)
    {
        Words = [.. words.Distinct(BytesComparer.Instance)];
        _lookup = new HashSet<byte[]>(Words, BytesComparer.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();
        _longest = Words.Select(word => word.Length).DefaultIfEmpty(-1).Max();
    }

    public IReadOnlyList<byte[]> Words { get; }

    public bool Contains(ReadOnlySpan<byte> word) => word.Length <= _longest && _lookup.Contains(word);
}
