using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Indexing;

/// <summary>
/// The index of a TAG field. A value's original text is stored separately only if it differs from its normalized tag,
/// because of upper-case letters, surrounding spaces or separators.
/// </summary>
internal sealed class TagField : TermField
{
    public TagField(Field field, ulong seed)
        : base(field, seed)
    {
        OriginalTexts = new StoredTexts(seed);
        Order = field.SqlDeclaration is null ? null : new OrderedIndex(ExtremesOf);
    }

    public override OrderedIndex? Order { get; }

    public override string ExpectedFormat => $"a string with at most {TermsMax} tags";

    private static ReadOnlySpan<byte> Spaces => " \t\r\n"u8;

    public override bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context)
    {
        context.Terms.Clear();
        bool isPlain = true;
        if (TermsByDocument.SingleOrNegative(id) is int old and >= 0)
            Postings.Prefetch(old);
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> value = reader.ReadBlob();
            if (Field.Separator is not byte separator || !value.Contains(separator))
            {
                isPlain &= Add(value, context);
                continue;
            }
            isPlain = false;
            foreach (Range tag in value.Split(separator))
                Add(value[tag], context);
        }
        bool fits = context.Terms.Count <= TermsMax;
        ReplaceTerms(id, context);
        OriginalTexts!.Set(id, isPlain || !fits ? default : values, context.Terms);
        return fits;
    }

    /// <summary>
    /// Returns a document's ordered-index entry. A document with several values counts as unindexed, because SQL reads
    /// them as the text of their JSON array, which only the stored row has.
    /// </summary>
    private ValueBounds ExtremesOf(int id) => OriginalTexts!.IdsByDocument[id] switch
    {
        [int text] => ValueBounds.Of(OrderedIndex.SortKeyOf(OriginalTexts.Values[text])),
        [] when TermsByDocument[id] is [int term] => ValueBounds.Of(OrderedIndex.SortKeyOf(Terms[term])),
        [] when TermsByDocument[id].IsEmpty => BoundsWithoutValue(id),
        _ => ValueBounds.Of(ValueFlags.Unindexed),
    };

    /// <summary>
    /// Normalizes and adds one tag. Returns true if the tag was added and is identical to the original text.
    /// </summary>
    private bool Add(ReadOnlySpan<byte> text, IndexingContext context)
    {
        ReadOnlySpan<byte> tag = text.Trim(Spaces);
        if ((tag.IsEmpty && !Field.IndexesEmpty) || context.Terms.Count > TermsMax)
            return false;
        if (!Field.IsCaseSensitive)
            tag = Letters.Lower(tag, context.Scratch);
        context.Terms.Add(Terms.FindOrAdd(tag, out _));
        return tag.SequenceEqual(text);
    }
}
