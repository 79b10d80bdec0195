using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Indexing;

/// <summary>Tags. The text of a document is kept apart only where it is not just its tags: with capitals, spaces around, or separators.</summary>
internal sealed class TagField : TermField
{
    public TagField(Field field, ulong seed)
        : base(field, seed) => Texts = new KeptTexts(seed);

    public override string Expected => $"a string with at most {TermsMax} tags";

    private static ReadOnlySpan<byte> Spaces => " \t\r\n"u8;

    public override bool TrySet(int id, ReadOnlySpan<byte> values, Intake intake)
    {
        intake.Terms.Clear();
        bool isPlain = true;
        if (Lists.Only(id) is int old and >= 0)
            Postings.Approach(old);
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> value = reader.ReadBlob();
            if (Field.Separator is not byte separator || !value.Contains(separator))
            {
                isPlain &= Add(value, intake);
                continue;
            }
            isPlain = false;
            foreach (Range tag in value.Split(separator))
                Add(value[tag], intake);
        }
        bool fits = intake.Terms.Count <= TermsMax;
        Replace(id, intake);
        Texts!.Set(id, isPlain || !fits ? default : values, intake.Terms);
        return fits;
    }

    /// <summary>True if the tag is its text.</summary>
    private bool Add(ReadOnlySpan<byte> text, Intake intake)
    {
        ReadOnlySpan<byte> tag = text.Trim(Spaces);
        if ((tag.IsEmpty && !Field.IndexesEmpty) || intake.Terms.Count > TermsMax)
            return false;
        if (!Field.IsCaseSensitive)
            tag = Letters.Lower(tag, intake.Scratch);
        intake.Terms.Add(Terms.FindOrAdd(tag, out _));
        return tag.SequenceEqual(text);
    }
}
