using System.Text;
using System.Text.Unicode;

namespace Torc.Search.Json;

/// <summary>
/// A parsed path argument of a JSON command. A path that begins with <c>$</c> is a JSONPath, for which commands return
/// one result per match. Any other path is a RedisJSON legacy path, which has the same syntax without the <c>$</c> and
/// returns a single result.
/// </summary>
public sealed class DocumentPath
{
    private const int BytesMax = 4096;

    private DocumentPath(string original)
    {
        Original = original;
        IsLegacy = original is not "$"
            && !(original.StartsWith('$') && original.AsSpan(1).TrimStart(PathScanner.WhiteSpace) is ['.' or '[', ..]);
        Text = !IsLegacy ? original : original == "." ? "$" : original.StartsWith('.') ? "$" + original : "$." + original;
        Steps = PathParser.Parse(Text, Text.Length - original.Length, out string? filterError, out bool needsLevel7);
        FilterError = filterError;
        NeedsClusterLevel7 = needsLevel7;
    }

    /// <summary>The default for a command that is given no path.</summary>
    public static DocumentPath LegacyRoot { get; } = new(".");

    private static DocumentPath Root { get; } = new("$");

    public string Original { get; }

    /// <summary>The path normalized to JSONPath syntax.</summary>
    public string Text { get; }

    public bool IsLegacy { get; }

    public PathStep[] Steps { get; }

    public bool IsRoot => Steps.Length == 0;

    /// <summary>The error for a filter that cannot be evaluated, such as an invalid pattern, or null.</summary>
    public string? FilterError { get; }

    /// <summary>
    /// Whether older nodes (below cluster feature level 7) cannot parse the path, because it has a function, a filter
    /// in a list of selectors, or white space other than spaces.
    /// </summary>
    public bool NeedsClusterLevel7 { get; }

    /// <exception cref="JsonRefusalException">The text is not a valid path.</exception>
    public static DocumentPath Parse(ReadOnlySpan<byte> text)
    {
        DocumentPath path = ParseLeniently(text);
        return path.FilterError is null ? path : throw JsonRefusalException.Limit(path.FilterError);
    }

    /// <summary>
    /// Also accepts a path with a <see cref="FilterError"/>, which then fails when its filter is evaluated. Earlier
    /// releases stored such paths in index definitions, and those must still load.
    /// </summary>
    /// <exception cref="JsonRefusalException">The text is malformed.</exception>
    public static DocumentPath ParseLeniently(ReadOnlySpan<byte> text) => text switch
    {
        [(byte)'$'] => Root,
        [(byte)'.'] => LegacyRoot,
        { Length: > BytesMax } =>
            throw JsonRefusalException.Limit($"ERR the path is over the limit of {BytesMax} bytes"),
        _ => Utf8.IsValid(text) ? new DocumentPath(Encoding.UTF8.GetString(text)) : throw new JsonRefusalException("ERR invalid path: the text is not UTF-8"),
    };

    public List<int> Find(JsonTree tree) => PathStep.Follow(Steps, tree, JsonTree.Root);

    /// <summary>Returns the first match, which is the result of a legacy path. Throws if there is no match.</summary>
    public int FindFirst(JsonTree tree) => Find(tree) is [int first, ..] ? first : throw Missing(Text);

    public static JsonRefusalException Missing(string path, string? otherReason = null) => new($"ERR Path '{path}' does not exist{(otherReason is null ? "" : " or " + otherReason)}");
}
