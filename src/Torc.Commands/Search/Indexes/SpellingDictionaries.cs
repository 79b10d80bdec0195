using System.Collections.Immutable;
using System.Text;

namespace Torc.Commands.Search.Indexes;

/// <summary>
/// The dictionaries of FT.DICTADD, which are part of the <see cref="IndexCatalog"/> because they are not keys. Names
/// and terms have one character per byte, and no dictionary is empty. Immutable.
/// <code>
///  dictionary count u32 | for each: name blob | term count u32 | term blobs
/// </code>
/// </summary>
internal sealed record SpellingDictionaries(ImmutableSortedDictionary<string, ImmutableSortedSet<string>> ByName)
{
    /// <summary>Limits <see cref="Bytes"/>, because every change sends all dictionaries to every node.</summary>
    public const int BytesMax = 128 << 10;

    private static readonly ImmutableSortedSet<string> NoTerms =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public static SpellingDictionaries Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, ImmutableSortedSet<string>>(StringComparer.Ordinal));

    /// <summary>The size of all names and terms, each with its length.</summary>
    public int Bytes => ByName.Sum(static pair => pair.Value.Append(pair.Key).Sum(text => sizeof(uint) + text.Length));

    public static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static byte[] BytesOf(string text) => Encoding.Latin1.GetBytes(text);

    public static SpellingDictionaries Decode(ref ByteReader from)
    {
        SpellingDictionaries all = Empty;
        for (uint left = from.ReadUInt32(); left > 0 && !from.Failed; left--)
        {
            string name = TextOf(from.ReadBlob());
            var terms = new List<string>();
            for (uint count = from.ReadUInt32(); count > 0 && !from.Failed; count--)
                terms.Add(TextOf(from.ReadBlob()));
            all = all.With(name, NoTerms.Union(terms));
        }
        return all;
    }

    /// <summary>Returns the terms of a dictionary, which are empty if it does not exist.</summary>
    public ImmutableSortedSet<string> TermsOf(string name) => ByName.GetValueOrDefault(name, NoTerms);

    public SpellingDictionaries With(string name, ImmutableSortedSet<string> terms) =>
        new(terms.IsEmpty ? ByName.Remove(name) : ByName.SetItem(name, terms));

    public void Encode(ByteWriter to)
    {
        to.WriteUInt32((uint)ByName.Count);
        foreach ((string name, ImmutableSortedSet<string> terms) in ByName)
        {
            to.WriteBlob(BytesOf(name));
            to.WriteUInt32((uint)terms.Count);
            foreach (string term in terms)
                to.WriteBlob(BytesOf(term));
        }
    }
}
