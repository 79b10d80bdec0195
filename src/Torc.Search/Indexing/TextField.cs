using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Tables;
using Torc.Search.Words;

namespace Torc.Search.Indexing;

/// <summary>
/// The index of a TEXT field. Stems and phonetic codes, together called <i>roots</i>, have no posting lists. Instead,
/// each root lists the words that share it, and is computed when a word is first indexed. A write therefore stems only
/// new words, and a query searches for the union of a root's words.
/// </summary>
internal sealed class TextField : TermField
{
    /// <summary>The root kind of a phonetic code. Every other kind is the language of a stem.</summary>
    public const byte PhoneticKind = 31;

    private readonly WordSet _stopWords;
    private readonly bool _splitsIdeographs;
    private readonly NameTable _roots;
    private readonly NumberSets _termsOfRoot = new();
    private readonly NumberLists _rootsOfTerm = new();

    /// <summary>For each term, a bit mask of the root kinds that have been computed.</summary>
    private readonly Column<uint> _kinds = new();
    private long _rootsMade;

    public TextField(Field field, IndexDefinition definition, ulong seed)
        : base(field, seed)
    {
        _stopWords = definition.StopWords;
        _splitsIdeographs = definition.SplitsIdeographs;
        _roots = new NameTable(seed);
        OriginalTexts = field.IsSortable ? new StoredTexts(seed) : null;
    }

    public override long Bytes => base.Bytes + _roots.Bytes + _termsOfRoot.Bytes + _rootsOfTerm.Bytes + Terms.Count * 4L;

    public override string ExpectedFormat => $"a string of at most {TermsMax} words";

    /// <summary>Increases whenever a term or a root is added or removed.</summary>
    public long DictionaryVersion => Terms.ChangeCount + _rootsMade;

    /// <summary>
    /// Appends the words that have this root. A word that equals its own stem is not listed under that stem.
    /// </summary>
    public void AddTermsWithRoot(byte kind, ReadOnlySpan<byte> root, List<int> to)
    {
        int found = _roots.Find([kind, .. root]);
        for (ReadOnlySpan<int> terms = found < 0 ? default : _termsOfRoot.BlockFrom(found, 0); !terms.IsEmpty; terms = _termsOfRoot.BlockFrom(found, terms[^1] + 1))
            to.AddRange(terms);
    }

    public override bool TrySet(int id, ReadOnlySpan<byte> values, IndexingContext context)
    {
        context.Terms.Clear();
        for (var reader = new ByteReader(Field.IsIndexed ? values : default); reader.Remaining > 0 && context.Terms.Count <= TermsMax;)
        {
            ReadOnlySpan<byte> value = reader.ReadBlob();
            if (context.Terms.Count > 0)
                context.Terms.Add(ValueSeparator);
            if (value.IsEmpty && Field.IndexesEmpty)
                Add(value, context);
            var words = new WordReader(value, context.Scratch, _splitsIdeographs);
            while (context.Terms.Count <= TermsMax && words.MoveNext())
            {
                if (!_stopWords.Contains(words.Word))
                    Add(words.Word, context);
            }
        }
        bool fits = context.Terms.Count <= TermsMax;
        ReplaceTerms(id, context);
        OriginalTexts?.Set(id, fits ? values : default, context.Terms);
        return fits;
    }

    protected override void OnRemoveTerm(int term)
    {
        foreach (int root in _rootsOfTerm[term])
        {
            _termsOfRoot.Remove(root, term);
            if (_termsOfRoot.Count(root) == 0)
                _roots.Remove(root);
        }
        _rootsOfTerm.Set(term, default);
        _kinds.RefAt(term) = 0;
    }

    private void Add(ReadOnlySpan<byte> word, IndexingContext context)
    {
        int term = Terms.FindOrAdd(word, out _);
        context.Terms.Add(term);
        if (Field.IsStemmed && IsNew(term, (byte)context.Language) && context.Stemmer.Stem(word, context.Language) is var stem && !word.SequenceEqual(stem))
            AddRoot(term, (byte)context.Language, stem);
        if (Field.IsPhonetic && IsNew(term, PhoneticKind) && Metaphone.Of(word) is { } code)
            AddRoot(term, PhoneticKind, code);
    }

    private bool IsNew(int term, byte kind)
    {
        ref uint kinds = ref _kinds.RefAt(term);
        bool isNew = (kinds & (1u << kind)) == 0;
        kinds |= 1u << kind;
        return isNew;
    }

    private void AddRoot(int term, byte kind, byte[] text)
    {
        int root = _roots.FindOrAdd([kind, .. text], out _);
        _termsOfRoot.Add(root, term);
        _rootsOfTerm.Set(term, [.. _rootsOfTerm[term], root]);
        _rootsMade++;
    }
}
