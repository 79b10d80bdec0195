using System.Text;
using Torc.Search.Json.Patterns;

namespace Torc.Search.Json;

/// <summary>
/// Caches the compiled regular expressions and constant subexpressions of JSONPath filters while one document is
/// evaluated. They are not kept in the filters, because several threads share the parsed paths of a search index.
/// </summary>
internal sealed class FilterCache(JsonLimits limits)
{
    private readonly Dictionary<PathFilter, (byte[] Source, TextPattern Pattern)> _patterns = [];

    public Dictionary<FilterTerm, TermValues> Terms => field ??= [];

    public Dictionary<PathFilter, bool> Conditions => field ??= [];

    /// <summary>Compiles a quoted pattern, unless it is the one that the filter used last.</summary>
    public TextPattern PatternOf(PathFilter filter, ReadOnlySpan<byte> source, RegexMode mode)
    {
        limits.SpendStepsOn(source);
        if (_patterns.TryGetValue(filter, out (byte[] Source, TextPattern Pattern) last)
            && source.SequenceEqual(last.Source))
        {
            return last.Pattern;
        }
        var pattern = new TextPattern(Encoding.UTF8.GetString(JsonText.Unquote(source)), mode, limits);
        _patterns[filter] = (source.ToArray(), pattern);
        return pattern;
    }
}
