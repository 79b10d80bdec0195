using Torc.Search.Words;

namespace Torc.Search.Definitions;

/// <summary>Reads the argument of LANGUAGE, in a schema or in a query.</summary>
internal static class LanguageNames
{
    /// <summary>Redis has stemmers for these languages, but Lucene.NET does not.</summary>
    private static readonly string[] WithoutStemmer = ["lithuanian", "nepali", "serbian", "tamil", "yiddish"];

    public static Language Read(ArgumentReader arguments) => Array.Find(WithoutStemmer, arguments.Take) is { } name
        ? throw new SearchException($"ERR LANGUAGE {name} is not supported because Torc has no stemmer for it: "
            + "omit LANGUAGE, and declare the TEXT fields NOSTEM to match whole words")
        : arguments.ReadEnum<Language>("a language");
}
