using System.Text;
using System.Text.Unicode;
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
}

/// <summary>The Snowball stemmers of Lucene.NET. They have state: an instance serves one thread.</summary>
internal sealed class Stemmer
{
    private const int WordBytesMin = 3;
    private const int WordBytesMax = 64;

    private readonly SnowballProgram?[] _programs = new SnowballProgram?[(int)Language.Turkish + 1];

    /// <summary>The stem of a word in lower case; the word itself if it is very short, very long, or no text.</summary>
    public byte[] Stem(ReadOnlySpan<byte> word, Language language)
    {
        if (word.Length is < WordBytesMin or > WordBytesMax || !Utf8.IsValid(word))
            return word.ToArray();
        SnowballProgram program = _programs[(int)language] ??= Create(language);
        program.SetCurrent(Encoding.UTF8.GetString(word));
        program.Stem();
        return Encoding.UTF8.GetBytes(program.Current);
    }

    private static SnowballProgram Create(Language language) => language switch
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
