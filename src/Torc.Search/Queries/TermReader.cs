using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Words;

namespace Torc.Search.Queries;

/// <summary>Parses the words and tags of a query, and enforces the limit on its number of clauses.</summary>
internal sealed class TermReader(IndexDefinition definition, QueryOptions options, QueryScanner scanner)
{
    /// <summary>The maximum number of clauses in a query. A word counts once for each field that is searched.</summary>
    public const int ClausesMax = 16_384;

    private const int FuzzinessMax = 3;

    /// <summary>Clients recognize this error by its first five words, which are those of Redis.</summary>
    private const string EmptyValueHint = "Use `INDEXEMPTY` in field creation to search for empty values";

    private Stemmer? _stemmer;
    private (Field[]? Named, Field[]? Searched) _cachedFields;
    private int _clauses;

    public void CountClauses(int clauses)
    {
        if ((_clauses += clauses) > ClausesMax)
            throw scanner.Expected($"a query of at most {ClausesMax} clauses");
    }

    /// <summary>Reads a word, a pattern, a phrase or <c>*</c>. Returns null for a stop word.</summary>
    /// <param name="named">The fields of the enclosing <c>@field:</c> modifier, or null if there is none.</param>
    public Clause? ReadWords(Field[]? named)
    {
        if (_cachedFields.Searched is not { } fields || _cachedFields.Named != named)
        {
            fields = [.. (named ?? definition.Fields).Where(field =>
                field is { Type: FieldType.Text, IsIndexed: true } && options.Fields?.Contains(field) != false)];
            _cachedFields = (named, fields);
        }
        int start = scanner.Position;
        if (scanner.Peek == '%')
            return Fuzzy(fields);
        if (scanner.Peek is '"' or '\'')
            return Phrase(fields, start);
        if (TryWildcard(fields, true) is { } wildcard)
            return wildcard;
        bool leadingStar = scanner.TakeAdjacent("*");
        if (leadingStar && !scanner.IsAtWord && !scanner.IsAtParameter)
            return new AllClause();
        bool isParameter = scanner.IsAtParameter;
        byte[] text = scanner.WordOrParameter("a word, a \"phrase\", @field, `(`, `-` or `*`"), lower = Letters.Lower(text);
        if (TryAffix(fields, leadingStar, scanner.TakeAdjacent("*"), lower) is { } affix)
            return affix;
        if (!isParameter)
            return IsStopWord(lower) ? null : Word(fields, lower, !options.IsVerbatim);

        // A parameter without words matches nothing. If it were dropped like a stop word, user input could widen the
        // query.
        Clause[] words = text.Length == 0 ? [Word(fields, text, false)] : Words(fields, text, !options.IsVerbatim);
        return words.Length > 1 ? new AndClause(words) : words.FirstOrDefault() ?? new NothingClause();
    }

    /// <summary>Whether the next operand is a word that is neither a pattern nor a stop word.</summary>
    public bool IsAtPlainWord()
    {
        if (!scanner.IsAtWord)
            return false;
        int start = scanner.Position;
        byte[] word = Letters.Lower(scanner.Word("a word"));
        bool isOperator = scanner.Peek == '*'
            || (scanner.Peek == '\'' && word is [(byte)'w'])
            || (scanner.Peek == '(' && word.AsSpan().SequenceEqual("ismissing"u8));
        scanner.Position = start;
        return !isOperator && !IsStopWord(word);
    }

    /// <summary>
    /// Reads the tag list that follows <c>@field:{</c>. Only the characters <c>{ | }</c> must be escaped in a tag.
    /// </summary>
    public Clause ReadTags(Field field)
    {
        Field[] fields = [field];
        var tags = new List<Clause>();
        do
        {
            scanner.SkipSpaces();
            tags.Add(TryWildcard(fields, !field.IsCaseSensitive) ?? Tag(fields));
        }
        while (scanner.Take("|"));
        if (!scanner.Take("}"))
            throw scanner.Expected("`|` or `}`");
        return tags.Count > 1 ? new OrClause([.. tags]) : tags[0];
    }

    private Clause Tag(Field[] fields)
    {
        int start = scanner.Position;
        bool leadingStar = scanner.TakeAdjacent("*");
        byte[] text = scanner.Peek is '"' or '\'' ? QueryScanner.UnescapeTag(scanner.Quoted()) : BareTag(leadingStar);
        text = text.AsSpan().Trim(" \t\r\n"u8).ToArray();
        if (!fields[0].IsCaseSensitive)
            text = Letters.Lower(text);
        if (TryAffix(fields, leadingStar, scanner.TakeAdjacent("*"), text) is { } affix)
            return affix;
        // A tag of two bytes without any text is an empty pair of quotes, unless it is a parameter such as $a.
        if (scanner.Position - start == 2 && text.Length == 0 && scanner.TextSince(start)[0] != '$' && !fields[0].IndexesEmpty)
            throw scanner.Expected($"a tag that is not empty. {EmptyValueHint}", start);
        CountClauses(1);
        return new TermClause(fields, text);
    }

    /// <summary>Reads an unquoted tag, which consists of text and parameters separated by spaces.</summary>
    private byte[] BareTag(bool mayBeEmpty)
    {
        if (IsAtEndOfTag() && !mayBeEmpty)
            throw scanner.Expected("a tag");
        using var tag = new ByteWriter();
        for (bool isFirst = true; !IsAtEndOfTag(); isFirst = false)
        {
            int start = scanner.Position;
            if (isFirst ? scanner.IsAtParameter : scanner.IsAtDefinedParameter())
            {
                byte[] value = scanner.Parameter();
                tag.Write(options.UnescapesTagParameters ? QueryScanner.UnescapeTag(value) : value);
                if (scanner.Peek > ' ')
                    break;
                start = scanner.Position;
            }
            while (!IsAtEndOfTag() && scanner.Peek != ' ')
                scanner.Position += scanner.Peek == '\\' && scanner.PeekAt(1) >= 0 ? 2 : 1;
            scanner.TakeAdjacent(" ");
            tag.Write(QueryScanner.UnescapeTag(scanner.TextSince(start)));
        }
        return tag.Written.ToArray();
    }

    private bool IsAtEndOfTag() =>
        scanner.Peek is < 0 or '{' or '|' or '}'
        || (scanner.Peek == '*' && scanner.PeekAt(1) is < 0 or ' ' or '|' or '}');

    private Clause? TryAffix(Field[] fields, bool leadingStar, bool trailingStar, byte[] text)
    {
        if (!leadingStar && !trailingStar)
            return null;
        if (NeedsSplitting(fields, text))
            return IdeographPhrase(fields, text, leadingStar, trailingStar);
        PatternKind kind = !leadingStar ? PatternKind.Prefix : trailingStar ? PatternKind.Infix : PatternKind.Suffix;
        return Pattern(fields, new TermPattern(kind, text));
    }

    private bool NeedsSplitting(Field[] fields, byte[] text) =>
        definition.SplitsIdeographs && fields is [{ Type: FieldType.Text }, ..] && WordReader.WouldSplit(text);

    /// <summary>A Chinese index stores each character as a word, so a Chinese word is a phrase.</summary>
    private Clause IdeographPhrase(Field[] fields, byte[] text, bool leadingStar = false, bool trailingStar = false)
    {
        using var scratch = new ByteWriter();
        var pieces = new List<Clause>();
        for (var reader = new WordReader(text, scratch, splitsIdeographs: true); reader.MoveNext();)
        {
            byte[] piece = reader.Word.ToArray();
            bool starBefore = leadingStar && reader.Start == 0, starAfter = trailingStar && reader.End == text.Length;
            if (pieces.Count == AndClause.PositionalChildrenMax)
                throw scanner.Expected($"at most {AndClause.PositionalChildrenMax} characters without a space");
            if (TryAffix(fields, starBefore, starAfter, piece) is { } affix)
                pieces.Add(affix);
            else if (!IsStopWord(piece))
                pieces.Add(Word(fields, piece, false));
        }
        return AsPhrase([.. pieces]) ?? new NothingClause();
    }

    private static Clause? AsPhrase(Clause[] words) =>
        words.Length > 1 ? new AndClause(words, 0, true) { IsPhrase = true } : words.FirstOrDefault();

    private Clause? TryWildcard(Field[] fields, bool toLowerCase)
    {
        if (scanner.Peek != 'w' || scanner.PeekAt(1) != '\'')
            return null;
        scanner.Position += 2;
        byte[] text;
        if (scanner.IsAtParameter)
        {
            text = scanner.Parameter();
            scanner.Expect("'");
        }
        else
        {
            scanner.Position--;
            text = scanner.Quoted();
        }
        return Pattern(fields, new TermPattern(PatternKind.Wildcard, toLowerCase ? Letters.Lower(text) : text));
    }

    private Clause Fuzzy(Field[] fields)
    {
        int distance = 0;
        while (distance < FuzzinessMax && scanner.TakeAdjacent("%"))
            distance++;
        byte[] word = Letters.Lower(scanner.WordOrParameter($"a word after at most {FuzzinessMax} `%`"));
        return scanner.TakeAdjacent(new string('%', distance))
            ? Pattern(fields, new TermPattern(PatternKind.Fuzzy, word, distance))
            : throw scanner.Expected($"`{new string('%', distance)}`");
    }

    private Clause Pattern(Field[] fields, TermPattern pattern)
    {
        if (pattern.Kind is PatternKind.Fuzzy or PatternKind.Wildcard && pattern.Text.Length > TermPattern.TextBytesMax)
            throw scanner.Expected($"a pattern of at most {TermPattern.TextBytesMax} bytes before this");
        if (NeedsSplitting(fields, pattern.Text))
            throw scanner.Expected("a pattern without Chinese words, because the index stores single characters");
        CountClauses(fields.Length);
        return fields.Length == 0 ? new NothingClause() : new PatternClause(fields, pattern);
    }

    private Clause? Phrase(Field[] fields, int start)
    {
        bool isExact = scanner.Peek == '"' || options.AreSingleQuotesExact;
        byte[] text = scanner.Quoted();
        if (scanner.TakeAdjacent("*"))
            return TryAffix(fields, false, true, Letters.Lower(QueryScanner.Unescape(text)));
        if (text.Length == 0 && !fields.Any(field => field.IndexesEmpty))
            throw scanner.Expected($"words. {EmptyValueHint}", start);
        if (text.Length == 0)
            return Word(fields, text, false);
        if (!isExact)
            return AllWords(fields, text);
        Clause[] words = [.. Words(fields, text, false).SelectMany(word => (word as AndClause)?.Children ?? [word])];
        if (words.Length > AndClause.PositionalChildrenMax)
            throw scanner.Expected($"a phrase of at most {AndClause.PositionalChildrenMax} words", start);
        return AsPhrase(words);
    }

    /// <summary>
    /// Builds a clause that requires all the words, in any order. Words are stemmed, and a word that ends with <c>*</c>
    /// matches as a prefix.
    /// </summary>
    private Clause? AllWords(Field[] fields, byte[] text)
    {
        List<Clause> words = [];
        foreach (Range range in text.AsSpan().Split((byte)' '))
        {
            if (text[range] is [_, .., (byte)'*'] start && TryAffix(fields, false, true, Letters.Lower(QueryScanner.Unescape(start.AsSpan(..^1)))) is { } affix)
                words.Add(affix);
            else
                words.AddRange(Words(fields, text[range], !options.IsVerbatim));
        }
        return words.Count > 1 ? new AndClause([.. words]) : words.FirstOrDefault();
    }

    private Clause[] Words(Field[] fields, byte[] text, bool expands)
    {
        using var scratch = new ByteWriter();
        var words = new List<Clause>();
        for (var reader = new WordReader(text, scratch); reader.MoveNext();)
        {
            if (!IsStopWord(reader.Word))
                words.Add(Word(fields, reader.Word.ToArray(), expands));
        }
        return [.. words];
    }

    private bool IsStopWord(ReadOnlySpan<byte> word) => !options.KeepsStopWords && definition.StopWords.Contains(word);

    private Clause Word(Field[] fields, byte[] word, bool expands)
    {
        byte[][] synonyms = expands ? definition.Synonyms.Of(word) : [];
        if (NeedsSplitting(fields, word) && synonyms.Length == 0)
            return IdeographPhrase(fields, word);
        if (synonyms.Append(word).Any(term => NeedsSplitting(fields, term)))
            return new OrClause([.. synonyms.Prepend(word).Select(term => Word(fields, term, false))]);
        CountClauses(Math.Max(fields.Length, 1) * (1 + synonyms.Length));
        if (fields.Length == 0)
            return new NothingClause();
        return new TermClause(fields, word)
        {
            Stem = expands && fields.Any(field => field.IsStemmed) ? (_stemmer ??= new Stemmer()).Stem(word, options.Language ?? definition.Language) : null,
            PhoneticCode = expands && fields.Any(field => field.IsPhonetic) ? Metaphone.Of(word) : null,
            Synonyms = synonyms,
        };
    }
}
