using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Indexing;
using Torc.Search.Matching;
using Torc.Search.Running;
using Torc.Search.Words;

namespace Torc.Search.Requests;

/// <summary>
/// Implements two FT.SEARCH options. HIGHLIGHT wraps matching words in tags, and SUMMARIZE reduces a text to the
/// passages with the most matching words.
/// </summary>
/// <remarks>
/// A query runs in short steps, and charges its estimated cost to the current step in work units of about 10 ns.
/// </remarks>
internal sealed class Highlighter
{
    private const int TagBytesMax = 256;

    /// <summary>The fields to highlight. Null if the option is absent, and empty for all TEXT fields.</summary>
    private Field[]? _highlighted;
    private Field[]? _summarized;
    private byte[] _open = "<b>"u8.ToArray();
    private byte[] _close = "</b>"u8.ToArray();
    private byte[] _separator = "... "u8.ToArray();
    private int _passages = 3;
    private int _passageWords = 20;

    public bool TryRead(ArgumentReader arguments, IndexDefinition definition)
    {
        if (arguments.Take("HIGHLIGHT"))
        {
            _highlighted = arguments.Take("FIELDS") ? SearchOptions.ReadFields(arguments, definition) : [];
            if (arguments.Take("TAGS"))
                (_open, _close) = (ReadTag(arguments), ReadTag(arguments));
            return true;
        }
        if (!arguments.Take("SUMMARIZE"))
            return false;
        _summarized = arguments.Take("FIELDS") ? SearchOptions.ReadFields(arguments, definition) : [];
        while (true)
        {
            if (arguments.Take("FRAGS"))
                _passages = (int)arguments.Integer("FRAGS", 0, ushort.MaxValue);
            else if (arguments.Take("LEN"))
                _passageWords = (int)arguments.Integer("LEN", 1, ushort.MaxValue);
            else if (arguments.Take("SEPARATOR"))
                _separator = ReadTag(arguments);
            else
                return true;
        }
    }

    public bool Affects(Field field) => Applies(_highlighted, field) || Applies(_summarized, field);

    /// <summary>
    /// Returns the TEXT field of the schema for a hash field name. Returns null if there is none or neither option is
    /// in use.
    /// </summary>
    public Field? TextFieldNamed(ReadOnlySpan<byte> name, IndexDefinition definition)
    {
        foreach (Field field in (_highlighted ?? _summarized) is null || definition.IsJson ? [] : definition.Fields)
        {
            if (field.Type == FieldType.Text && name.SequenceEqual(field.Path.Name))
                return field;
        }
        return null;
    }

    public byte[] Apply(ReadOnlySpan<byte> text, Field field, int id, Matches matches)
    {
        List<Word> words = WordsOf(text, (TermField)matches.IndexContents.Fields[field.Number], id, matches);
        bool highlights = Applies(_highlighted, field);
        using var to = new ByteWriter(text.Length);
        if (!Applies(_summarized, field))
        {
            Write(text, 0, text.Length, words, highlights, to);
            return to.Written.ToArray();
        }
        foreach ((int first, int count) in Passages(words))
        {
            Write(text, words[first].Start, words[first + count - 1].End, words.GetRange(first, count), highlights, to);
            to.Write(_separator);
        }
        if (to.Length > 0)
            return to.Written.ToArray();
        long wordsMax = Math.Max(_passages, 1) * (long)_passageWords;
        return (words.Count <= wordsMax ? text : text[..words[(int)wordsMax - 1].End]).ToArray();
    }

    private static bool Applies(Field[]? fields, Field field) =>
        field.Type == FieldType.Text && fields is not null && (fields.Length == 0 || fields.Contains(field));

    private static byte[] ReadTag(ArgumentReader arguments) =>
        arguments.Peek.Length <= TagBytesMax ? arguments.Bytes("a tag or a separator").ToArray() : throw arguments.Expected($"at most {TagBytesMax} bytes");

    private static List<Word> WordsOf(ReadOnlySpan<byte> text, TermField field, int id, Matches matches)
    {
        // Place is the index of the field in the matcher's Fields array.
        (TermsMatcher Matcher, int Place)[] matchers = [.. matches.Plan.Scored
            .Select(matcher => (matcher, Place: Array.IndexOf(matcher.Fields, field)))
            .Where(found => found.Place >= 0)];
        foreach ((TermsMatcher matcher, _) in matchers)
            matcher.Refresh();
        var words = new List<Word>();
        using var scratch = new ByteWriter();
        var reader = new WordReader(text, scratch, matches.Query.Definition.SplitsIdeographs);
        while (words.Count < TermField.TermsMax && reader.MoveNext())
        {
            int term = field.Terms.Find(reader.Word);
            words.Add(new Word(reader.Start, reader.End, term >= 0 && Array.Exists(matchers, entry => entry.Matcher.Similarity(entry.Place, term, id) > 0)));
            matches.ChargeWork(10 + matchers.Length);
        }
        return words;
    }

    /// <summary>
    /// Returns the passages with the most matching words, in text order. Each passage starts up to half its length
    /// before a matching word.
    /// </summary>
    private IEnumerable<(int First, int Count)> Passages(List<Word> words)
    {
        // Asked is the number of matching words in the passage.
        var passages = new List<(int First, int Count, int Asked)>();
        for (int end = 0; words.FindIndex(end, word => word.IsMatch) is int matchAt and >= 0;)
        {
            int first = Math.Max(end, matchAt - _passageWords / 2), count = Math.Min(_passageWords, words.Count - first);
            passages.Add((first, count, words.GetRange(first, count).Count(word => word.IsMatch)));
            end = first + count;
        }
        return passages.OrderByDescending(passage => passage.Asked).Take(_passages).Select(passage => (passage.First, passage.Count)).Order();
    }

    private void Write(ReadOnlySpan<byte> text, int start, int end, List<Word> words, bool highlights, ByteWriter to)
    {
        foreach (Word word in words)
        {
            if (!highlights || !word.IsMatch)
                continue;
            to.Write(text[start..word.Start]);
            to.Write(_open);
            to.Write(text[word.Start..word.End]);
            to.Write(_close);
            start = word.End;
        }
        to.Write(text[start..end]);
    }

    private readonly record struct Word(int Start, int End, bool IsMatch);
}
