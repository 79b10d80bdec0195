using System.Text;
using System.Text.Unicode;
using Lucene.Net.Analysis.Ar;
using Lucene.Net.Analysis.El;
using Lucene.Net.Analysis.Hi;
using Lucene.Net.Analysis.Id;
using Lucene.Net.Tartarus.Snowball;
using Lucene.Net.Tartarus.Snowball.Ext;

namespace Torc.Search.Words;

internal enum Language : byte
{
    English,
    Armenian,
    Basque,
    Catalan,
    Danish,
    Dutch,
    Finnish,
    French,
    German,
    Hungarian,
    Irish,
    Italian,
    Norwegian,
    Portuguese,
    Romanian,
    Russian,
    Spanish,
    Swedish,
    Turkish,

    // The languages below can be used only when all nodes support them (cluster level 7).
    Arabic,
    Chinese,
    Greek,
    Hindi,
    Indonesian,
}

/// <summary>Wraps the stemmers of Lucene.NET. They are stateful, so an instance is not thread-safe.</summary>
internal sealed class Stemmer
{
    private const int WordBytesMin = 3;
    private const int WordBytesMax = 64;

    private readonly Func<string, string>?[] _stemmers = new Func<string, string>?[Enum.GetValues<Language>().Length];

    /// <summary>
    /// Returns the stem of a lower-case word, or the word itself if it is very short, very long or not valid UTF-8.
    /// </summary>
    public byte[] Stem(ReadOnlySpan<byte> word, Language language)
    {
        if (word.Length is < WordBytesMin or > WordBytesMax || !Utf8.IsValid(word))
            return word.ToArray();
        return Encoding.UTF8.GetBytes((_stemmers[(int)language] ??= Create(language))(Encoding.UTF8.GetString(word)));
    }

    private static Func<string, string> Create(Language language)
    {
        switch (language)
        {
            case Language.Arabic:
                return InPlace(new ArabicNormalizer().Normalize, new ArabicStemmer().Stem);
            case Language.Greek:
                return InPlace(WithoutGreekAccents, new GreekStemmer().Stem);
            case Language.Hindi:
                return InPlace(new HindiNormalizer().Normalize, new HindiStemmer().Stem);
            case Language.Indonesian:
                var indonesian = new IndonesianStemmer();
                return InPlace((letters, length) => indonesian.Stem(letters, length, stemDerivational: true));
            default:
                SnowballProgram program = Snowball(language);
                return word =>
                {
                    program.SetCurrent(word);
                    program.Stem();
                    return program.Current;
                };
        }
    }

    /// <summary>Each step changes the letters in a buffer and returns their new length.</summary>
    private static Func<string, string> InPlace(params Func<char[], int, int>[] steps) => word =>
    {
        char[] letters = new char[2 * word.Length];
        word.CopyTo(letters);
        int stemLength = steps.Aggregate(word.Length, (length, step) => step(letters, length));
        return stemLength == 0 ? word : new string(letters, 0, stemLength);
    };

    /// <summary>The Greek stemmer expects no accents and no final sigma.</summary>
    private static int WithoutGreekAccents(char[] letters, int length)
    {
        const string Accented = "άέήίϊΐόύϋΰώς", Plain = "αεηιιιουυυωσ";
        foreach (ref char letter in letters.AsSpan(0, length))
            letter = Accented.IndexOf(letter) is int index and >= 0 ? Plain[index] : letter;
        return length;
    }

    /// <summary>Chinese words have no endings, so a Chinese index stems only its English words.</summary>
    private static SnowballProgram Snowball(Language language) => language switch
    {
        Language.Armenian => new ArmenianStemmer(),
        Language.Basque => new BasqueStemmer(),
        Language.Catalan => new CatalanStemmer(),
        Language.Danish => new DanishStemmer(),
        Language.Dutch => new DutchStemmer(),
        Language.Finnish => new FinnishStemmer(),
        Language.French => new FrenchStemmer(),
        Language.German => new GermanStemmer(),
        Language.Hungarian => new HungarianStemmer(),
        Language.Irish => new IrishStemmer(),
        Language.Italian => new ItalianStemmer(),
        Language.Norwegian => new NorwegianStemmer(),
        Language.Portuguese => new PortugueseStemmer(),
        Language.Romanian => new RomanianStemmer(),
        Language.Russian => new RussianStemmer(),
        Language.Spanish => new SpanishStemmer(),
        Language.Swedish => new SwedishStemmer(),
        Language.Turkish => new TurkishStemmer(),
        _ => new EnglishStemmer(),
    };
}
